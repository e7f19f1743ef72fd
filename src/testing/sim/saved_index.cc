#include "testing/sim/saved_index.h"

#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "etcd/store/records/record.h"

namespace quorate::sim {
namespace {

/// The keys of heads and pages, of all generations.
template <class Records>
std::vector<Buffer> saved_index_keys(Records& records, GroupId group) {
  std::vector<Buffer> keys;
  const auto at = records.scan(state::RecordSpace::first_of(group).view(), state::RecordSpace::after_all(group).view());
  for (; at->valid(); at->next()) {
    if (static_cast<kv::RecordKind>(at->key()[state::kSpaceBytes]) >= kv::RecordKind::index_head) {
      keys.push_back(Buffer::copy_of(at->key()));
    }
  }
  return keys;
}

std::uint64_t hash_of_store(const kv::Store& store) {
  Hasher hasher;
  store.hash_into(hasher);
  hasher.add(store.key_count());
  return hasher.value();
}

}  // namespace

kv::SavedIndexLimits draw_saved_index_limits(Random& random) {
  return {.is_known = random.chance(5, 6),
          .least_bytes = std::uint64_t{1} << random.between(6, 12),
          .bytes_per_row = random.between(0, 100),
          .page_rows = std::size_t{1} << random.between(3, 7)};
}

void damage_saved_index(storage::MemoryRecords& records, GroupId group, Random& random, TraceSink& traces) {
  const std::vector<Buffer> keys = saved_index_keys(records, group);
  if (keys.empty()) {
    return;
  }
  const auto below = [&random](std::size_t end) { return static_cast<std::size_t>(random.between(0, end - 1)); };
  const Buffer& key = keys[below(keys.size())];
  env::RecordBatch batch;
  if (random.chance(1, 3)) {
    batch.erase(key);
  } else if (random.chance(1, 3)) {
    batch.put(key, *records.find(keys[below(keys.size())].view()));
  } else {
    std::string value(records.find(key.view())->view());
    char& byte = value[below(value.size())];
    byte = static_cast<char>(byte ^ (1 << below(8)));
    batch.put(key, Buffer::adopt(std::move(value)));
  }
  records.apply(batch);
  traces.trace({"sim.saved_index_damaged", group.value()});
}

void check_saved_index(env::RecordStore& records, GroupId group, kv::StoreObserver& observer, TraceSink& traces) {
  for (const Buffer& key : saved_index_keys(records, group)) {
    const Generation generation = *state::RecordSpace::generation_of(key.view());
    if (key != kv::RecordKeys({group, generation}).index_head()) {
      continue;
    }
    const auto with = kv::Store::make(group, records, {}, observer);
    const auto without = kv::Store::make(group, records, {.saved_index = {.is_known = false}}, observer);
    if (!without->recover(generation)) {
      continue;  // the node judges that, if it needs this generation
    }
    const bool is_recovered = with->recover(generation).has_value();
    QUORATE_ASSERT(is_recovered && hash_of_store(*with) == hash_of_store(*without),
                   "a saved index gives the same state as the records", group, generation);
    QUORATE_ASSERT(with->size_bytes() <= without->size_bytes(), "erased records do not count for the quota", group,
                   generation);
    traces.trace(
        {with->stats().saved_index_revision > 0 ? "sim.saved_index_used" : "sim.saved_index_refused", group.value()});
  }
}

}  // namespace quorate::sim
