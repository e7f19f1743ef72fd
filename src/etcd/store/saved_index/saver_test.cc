// Recovery from a saved index gives the same state as reading every record.

#include <gtest/gtest.h>

#include "etcd/store/index/saved_format.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

void write_keys(test::World& world, char letter) {
  world.grant(7, 60);
  for (int i = 0; i < 60; ++i) {
    world.put("k" + std::to_string(i % 20), std::string(100, letter), i % 3 == 0 ? 7 : 0);
  }
  world.erase("k3");
}

class SavedIndex : public ::testing::Test {
 protected:
  SavedIndex() {
    write_keys(world, 'v');
    settle();
  }
  /// Nothing is collected after the background work, as in an idle store.
  void settle() {
    world.collect_all();
    while (world.step(3)) {
    }
  }
  /// Returns the size of the revision records read at startup.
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
  std::string& first_file() { return world.disk.files.at("keys-3a.index").durable; }
  void run_older_program() {
    world.store = make_store(GroupId(3), world.records, {}, world.observer);
    ASSERT_TRUE(world.store->recover(group::kFirstGeneration).has_value());
  }

  test::World world{{.saved_index = {.min_bytes = 1000, .page_rows = 7}}};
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

TEST_F(SavedIndex, the_next_save_appends_only_the_new_versions) {
  const std::string before = first_file();
  world.put("k1", std::string(1200, 'v'));
  EXPECT_FALSE(world.store->is_index_due());
  world.put("k1", std::string(1200, 'v'));
  EXPECT_TRUE(world.store->is_index_due());
  settle();
  EXPECT_EQ(restart(), 0U);
  EXPECT_EQ(world.disk.files.size(), 1U);
  EXPECT_TRUE(first_file().starts_with(before));
  EXPECT_LT(first_file().size(), before.size() + 50) << "two rows";
}

TEST_F(SavedIndex, a_start_reads_little_at_any_point_of_the_writes_and_compactions) {
  for (int i = 0; i < 400; ++i) {
    world.put("k" + std::to_string(i * 7 % 50), std::string(500, 'v'), i % 5 == 0 ? 7 : 0);
    if (i % 100 == 99) {
      world.compact(world.store->revision() - 20);
    }
    for (int slice = 0; slice < 8; ++slice) {
      world.collect_all();
      world.step(1);
    }
    if (i % 37 == 0) {
      const std::uint64_t hash = world.state_hash();
      world.start();
      EXPECT_EQ(world.state_hash(), hash);
      EXPECT_LT(world.store->stats().start_read_bytes, 6000U) << i;
    }
  }
}

TEST_F(SavedIndex, is_rewritten_once_half_as_many_rows_were_appended) {
  write_keys(world, 'w');
  settle();
  EXPECT_EQ(world.disk.files.size(), 1U);
  world.put("k1", std::string(2000, 'v'));
  settle();
  EXPECT_EQ(world.disk.files.size(), 2U);
  EXPECT_EQ(restart(), 0U);
}

TEST_F(SavedIndex, the_first_save_after_a_start_appends) {
  write_keys(world, 'w');
  settle();
  restart();
  world.put("k1", std::string(2000, 'v'));
  settle();
  EXPECT_EQ(world.disk.files.size(), 1U);
  EXPECT_EQ(restart(), 0U);
}

TEST_F(SavedIndex, is_rewritten_once_most_of_its_rows_are_compacted) {
  world.compact(world.store->revision());
  settle();
  world.put("k1", "small");
  settle();
  EXPECT_LT(world.disk.files.at("keys-3b.index").durable.size(), first_file().size() / 2);
  EXPECT_EQ(restart(), 0U);
}

TEST_F(SavedIndex, a_save_becomes_urgent_when_the_writes_outrun_it) {
  world.put("k1", std::string(2000, 'v'));
  world.step(3);
  EXPECT_LT(world.store->index_urgency(), 0.1);
  world.put("k1", std::string(6000, 'v'));
  EXPECT_GE(world.store->index_urgency(), 1);
  settle();
  EXPECT_EQ(world.store->index_urgency(), 0);
}

TEST(SavedIndexHead, the_format_with_one_run_is_read) {
  const IndexHead head{.revision = 9, .rows = 5, .first_run_revision = 3, .first_run_rows = 2};
  std::string bytes(encode_index_head(head).view().substr(0, 38));
  bytes[0] = 1;
  const IndexHead read = decode_index_head(bytes).value_or(IndexHead());
  EXPECT_EQ(read.first_run_revision, 9);
  EXPECT_EQ(read.first_run_rows, 5U);
}

TEST_F(SavedIndex, keeps_its_file_while_the_engine_lags) {
  for (int i = 0; i < 100; ++i) {
    world.put("k1", std::string(2000, 'v'));
    world.step(3);
  }
  world.start();
  EXPECT_EQ(world.store->stats().start_read_bytes, 0U);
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
  const std::uint64_t size = world.store->size_bytes();
  for (std::size_t batches = world.records.batches.size(); batches >= first; --batches) {
    world.records.crash(batches);
    world.start();
    EXPECT_LT(world.store->stats().start_read_bytes, 100U);
    EXPECT_EQ(world.state_hash(), hash);
    EXPECT_EQ(world.store->size_bytes(), size) << "erased versions do not count for the quota";
    settle();
    EXPECT_EQ(world.records.record_count(), 18U + 2) << "the keys, the lease and meta";
  }
}

TEST_F(SavedIndex, the_bound_of_the_stored_revisions_holds_through_a_compaction_and_is_tight_after_it) {
  constexpr std::size_t kOtherRecords = 2;  // the lease and meta
  world.compact(world.store->revision());
  world.collect_all();
  while (world.step(3)) {
    EXPECT_GE(world.store->max_stored_revisions().records + kOtherRecords, world.records.record_count());
  }
  EXPECT_EQ(world.store->max_stored_revisions().records + kOtherRecords, world.records.record_count());
  EXPECT_EQ(world.store->max_stored_revisions().bytes, world.store->size_bytes());
}

TEST_F(SavedIndex, the_bound_of_the_stored_revisions_holds_while_the_compact_entry_is_not_durable) {
  const std::uint64_t stored = world.store->max_stored_revisions().records;
  world.compact(world.store->revision());
  while (world.step(3)) {
  }
  EXPECT_LT(world.store->size_bytes(), world.store->max_stored_revisions().bytes);
  EXPECT_EQ(world.store->max_stored_revisions().records, stored);
}

TEST_F(SavedIndex, is_rebuilt_if_its_file_is_missing_or_damaged_or_short) {
  world.disk.files.clear();
  expect_rebuilt();
  for (std::size_t offset = 0; offset < first_file().size(); ++offset) {
    first_file()[offset] ^= 1;
    expect_rebuilt();
    first_file().resize(offset);
    expect_rebuilt();
  }
}

TEST_F(SavedIndex, is_rebuilt_if_the_file_is_of_another_store) {
  test::World other{{.saved_index = {.min_bytes = 1000, .page_rows = 7}}};
  write_keys(other, 'w');
  while (other.step(3)) {
  }
  world.disk = other.disk;
  expect_rebuilt();
}

TEST_F(SavedIndex, a_failed_save_stops_no_compaction_and_is_tried_again_later) {
  world.files->fail_next_write = true;  // the append
  world.files->disk_full = true;        // a new file
  world.put("k6", "new");
  world.compact(world.store->revision());
  settle();
  EXPECT_EQ(world.records.record_count(), 19U + 2);
  EXPECT_TRUE(world.disk.files.empty());
  world.files->disk_full = false;
  world.put("k6", "newer");
  world.compact(world.store->revision());
  settle();
  EXPECT_EQ(restart(), 0U);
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

TEST_F(SavedIndex, does_not_let_an_older_program_open_the_records_of_a_newer_cluster) {
  env::RecordBatch batch;
  batch.put(RecordKeys({GroupId(3), group::kFirstGeneration}).version(),
            encode_version_record({.version = kNewestVersion + 1}));
  ASSERT_TRUE(world.records.write(std::move(batch)).has_value());
  world.store = make_store(GroupId(3), world.records, {.saved_index = {.files = &*world.files}}, world.observer);
  const Result<LogIndex> recovered = world.store->recover(group::kFirstGeneration);
  ASSERT_FALSE(recovered.has_value());
  EXPECT_EQ(recovered.error().code, ErrorCode::newer_format);
}

TEST_F(SavedIndex, a_compaction_that_makes_an_idle_store_small_erases_all_obsolete_records) {
  world.erase("k", "l");
  world.put("last", "one");
  world.compact(world.store->revision());
  settle();
  EXPECT_EQ(world.records.record_count(), 1U + 2) << "the key, the lease and meta";
}

TEST_F(SavedIndex, is_erased_when_the_store_has_become_small) {
  world.erase("k", "l");
  for (int i = 0; i < 2; ++i) {
    world.put("last", "one");
    world.compact(world.store->revision());
    settle();
  }
  EXPECT_TRUE(world.disk.files.empty());
  world.collect_all();  // a small store writes only in collect()
  EXPECT_GT(restart(), 0U);
}

}  // namespace
}  // namespace quorate::etcd::store
