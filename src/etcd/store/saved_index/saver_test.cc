// A start with a saved index gives the same state as one that reads every record.

#include <gtest/gtest.h>

#include "etcd/store/records/record.h"
#include "etcd/store/store_world_for_test.h"

namespace quorate::kv {
namespace {

class SavedIndex : public testing::Test {
 protected:
  SavedIndex() {
    world.grant(7, 60);
    for (int i = 0; i < 60; ++i) {
      world.put("k" + std::to_string(i % 20), std::string(100, 'v'), i % 3 == 0 ? 7 : 0);
    }
    world.erase("k3");
    settle();
  }
  /// Nothing is collected after the background work, as in an idle store.
  void settle() {
    world.collect_all();
    while (world.store->compact_step(3)) {
    }
  }
  /// Returns the bytes of revisions that the start has read.
  std::uint64_t restart() {
    const std::uint64_t hash = world.state_hash();
    const std::uint64_t size = world.store->size_bytes();
    world.start();
    EXPECT_EQ(world.state_hash(), hash);
    EXPECT_EQ(world.store->size_bytes(), size);
    return world.store->stats().start_read_bytes;
  }
  void expect_rebuilt() {
    const std::uint64_t all = world.store->size_bytes();
    EXPECT_EQ(restart(), all);
    settle();
    EXPECT_EQ(restart(), 0U);
  }
  std::vector<std::pair<Buffer, std::string>> saved_records() {
    const RecordKeys keys({GroupId(3), state::kFirstGeneration});
    std::vector<std::pair<Buffer, std::string>> found;
    for (auto at = world.records.scan(keys.index_head().view(), keys.index_end().view()); at->valid(); at->next()) {
      found.emplace_back(Buffer::copy_of(at->key()), at->value());
    }
    return found;
  }
  void run_older_program() {
    world.store = Store::make(GroupId(3), world.records, {.saved_index = {.is_known = false}}, world.observer);
    ASSERT_TRUE(world.store->recover(state::kFirstGeneration).has_value());
  }

  test::World world{{.saved_index = {.least_bytes = 1000, .bytes_per_row = 50, .page_rows = 7}}};
};

TEST_F(SavedIndex, a_start_reads_only_later_records) {
  EXPECT_EQ(restart(), 0U);
  const std::uint64_t before = world.store->size_bytes();
  world.put("k2", "without its lease");
  world.erase("k5");
  settle();
  const std::uint64_t later = world.store->size_bytes() - before;
  EXPECT_EQ(restart(), later);
}

TEST_F(SavedIndex, the_next_save_replaces_it) {
  const std::size_t records = saved_records().size();
  world.put("k1", std::string(2000, 'v'));
  EXPECT_FALSE(world.store->is_index_due());
  world.put("k1", std::string(2000, 'v'));
  EXPECT_TRUE(world.store->is_index_due());
  settle();
  EXPECT_EQ(restart(), 0U);
  EXPECT_EQ(saved_records().size(), records);
}

TEST_F(SavedIndex, is_of_use_after_a_crash_at_any_point_of_a_compaction) {
  world.erase("k5");
  world.put("k6", "new");
  world.compact(world.store->revision());
  world.collect_all();
  const std::size_t first = world.records.batches.size();
  settle();
  EXPECT_EQ(restart(), 0U);
  const std::uint64_t hash = world.state_hash();
  for (std::size_t batches = world.records.batches.size(); batches >= first; --batches) {
    world.records.crash(batches);
    world.start();
    EXPECT_LT(world.store->stats().start_read_bytes, 100U);
    EXPECT_EQ(world.state_hash(), hash);
    settle();
    EXPECT_EQ(world.records.record_count() - saved_records().size(), 18U + 2) << "the keys, the lease and meta";
  }
}

TEST_F(SavedIndex, is_rebuilt_if_a_record_is_missing_or_damaged) {
  for (auto [key, value] : saved_records()) {
    env::RecordBatch loss;
    loss.erase(key);
    ASSERT_TRUE(world.records.write(std::move(loss)).has_value());
    expect_rebuilt();
    value[value.size() / 2] ^= 1;
    env::RecordBatch damage;
    damage.put(key, Buffer::copy_of(value));
    ASSERT_TRUE(world.records.write(std::move(damage)).has_value());
    expect_rebuilt();
  }
}

// The deletion leaves no record. The saved index would bring the key back.
TEST_F(SavedIndex, is_stale_after_an_older_program_has_compacted) {
  run_older_program();
  world.erase("k5");
  world.put("k6", "new");
  world.compact(world.store->revision());
  settle();
  world.collect_all();
  expect_rebuilt();
}

TEST_F(SavedIndex, does_not_count_erased_versions_for_the_quota) {
  run_older_program();
  world.compact(world.store->revision());
  settle();
  world.collect_all();
  EXPECT_EQ(restart(), 0U);
  const std::uint64_t size = world.store->size_bytes();
  settle();
  EXPECT_EQ(world.store->size_bytes(), size);
}

TEST_F(SavedIndex, is_erased_when_the_store_has_become_small) {
  world.erase("k", "l");
  for (int i = 0; i < 2; ++i) {
    world.put("last", "one");
    world.compact(world.store->revision());
    settle();
  }
  EXPECT_TRUE(saved_records().empty());
  EXPECT_GT(restart(), 0U);
}

}  // namespace
}  // namespace quorate::kv
