#include "etcd/sim/saved_index.h"

#include <string>
#include <vector>

#include "base/assert.h"
#include "etcd/store/records/record.h"
#include "etcd/store/state_machine/store_impl.h"

namespace quorate::sim {
namespace {

/// Returns the generations of `group` whose meta record refers to a saved key index file.
std::vector<Generation> generations_with_index(env::RecordStore& records, GroupId group) {
  std::vector<Generation> found;
  const auto at = records.scan(group::RecordSpace::first_of(group).view(), group::RecordSpace::after_all(group).view());
  for (; at->valid(); at->next()) {
    if (ByteView head;
        static_cast<etcd::store::RecordKind>(at->key()[group::kSpaceBytes]) == etcd::store::RecordKind::meta &&
        etcd::store::decode_meta(at->value(), &head) && !head.empty()) {
      found.push_back(*group::RecordSpace::generation_of(at->key()));
    }
  }
  return found;
}

std::uint64_t hash_of_store(const etcd::store::Store& store) {
  Hasher hasher;
  store.hash_into(hasher);
  hasher.add(store.key_count());
  return hasher.value();
}

}  // namespace

etcd::store::SavedIndexOptions draw_saved_index_options(Disk& disk, Random& random) {
  disk.behaviour = {.latency_max = std::chrono::milliseconds(1 << random.between(0, 6)),
                    .fail_writes_per_million = random.chance(1, 6) ? 100'000U : 0U,
                    .capacity_bytes = random.chance(1, 8) ? random.between(0, 2000) : UINT64_MAX};
  return {.files = random.chance(5, 6) ? &disk : nullptr,
          .min_bytes = std::uint64_t{1} << random.between(5, 11),
          .max_appended_percent = 4 * random.between(0, 100),
          .page_rows = std::size_t{1} << random.between(3, 7)};
}

void damage_saved_index(Disk& disk, Random& random, TraceSink& traces) {
  const std::vector<std::string> names = *disk.list("");
  if (names.empty()) {
    return;
  }
  const auto below = [&random](std::uint64_t end) { return static_cast<std::size_t>(random.between(0, end - 1)); };
  const std::string& name = names[below(names.size())];
  const std::unique_ptr<env::File> file = *disk.open(name, env::OpenMode::existing);
  Status done;
  if (*file->size() == 0 || random.chance(1, 4)) {
    done = disk.remove(name);
  } else if (random.chance(1, 3)) {
    done = disk.rename(names[below(names.size())], name);
  } else {
    const std::size_t offset = below(*file->size());
    const auto byte = static_cast<char>(file->read(offset, 1).value_or("?").front() ^ (1 << below(8)));
    done = file->write(offset, {&byte, 1});
  }
  if (done) {
    traces.trace({"sim.saved_index_damaged"});
  }
}

void check_saved_index(env::RecordStore& records, Disk& disk, GroupId group, etcd::store::StoreObserver& observer,
                       TraceSink& traces) {
  for (const Generation generation : generations_with_index(records, group)) {
    const auto with = etcd::store::make_store(group, records, {.saved_index = {.files = &disk}}, observer);
    const auto without = etcd::store::make_store(group, records, {}, observer);
    if (!without->recover(generation)) {
      continue;  // the records are unusable even without the index, so there is nothing to compare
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
