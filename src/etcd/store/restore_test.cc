// A state that arrives as records replaces the current one.

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

using test::TxnBuilder;
using test::World;

/// Fills a store with everything: versions, tombstones, compacted keys, leases, transactions.
void fill(World& world) {
  world.grant(7, 60);
  world.grant(9, 600);
  for (int i = 0; i < 50; ++i) {
    world.put("k" + std::to_string(i % 20), "v" + std::to_string(i), i % 3 == 0 ? 7 : 0);
  }
  world.erase("k3");
  (void)world.run(CommandKind::txn, TxnBuilder().put(true, {.key = "t1", .value = "x"}).put(true, {.key = "t2"}).bytes);
  world.compact(20);
  while (world.store->compact_step(5)) {
  }
  world.put("last", "one");
  world.collect_all();
}

/// Gives `to` all records of `from`, like the chunks of a snapshot, and stores them as a new generation.
Result<LogIndex> transfer(World& from, World& to, Generation generation, const std::string& without = "",
                          std::size_t defers_after = SIZE_MAX) {
  const group::RecordSpace source{GroupId(3), group::kFirstGeneration};
  const group::RecordSpace target{GroupId(3), generation};
  to.store->begin_restore(generation);
  env::RecordBatch batch;
  for (auto cursor = from.records.scan(source.first().view(), source.end_key().view()); cursor->valid();
       cursor->next()) {
    const ByteView key = cursor->key().substr(group::kSpaceBytes);
    if (!without.empty() && cursor->value().find(without) != ByteView::npos) {
      continue;
    }
    if (batch.ops.size() == defers_after) {
      to.store->defer_restore();
    }
    QUORATE_TRY(to.store->restore(key, cursor->value()));
    batch.put(Buffer::copy_of(std::string(target.first().view()) + std::string(key)), Buffer::copy_of(cursor->value()));
  }
  QUORATE_TRY(to.records.write(std::move(batch)));
  return to.store->finish_restore();
}

TEST(StoreRestore, the_new_state_serves_as_the_source_does) {
  World source;
  fill(source);
  World behind;
  behind.put("old", "state");
  const Result<LogIndex> index = transfer(source, behind, Generation(2));
  ASSERT_TRUE(index.has_value()) << index.error().text;
  EXPECT_EQ(*index, source.store->applied());
  EXPECT_EQ(behind.store->revision(), 2) << "until it is adopted the old state serves";
  EXPECT_EQ(test::to_bytes(behind.range({.key = "old"}).body).empty(), false);
  behind.store->adopt_restored();
  EXPECT_EQ(behind.observer.replaced, std::vector<std::int64_t>{source.store->revision()});
  EXPECT_EQ(behind.store->applied(), source.store->applied());
  EXPECT_EQ(behind.state_hash(), source.state_hash());
  EXPECT_EQ(test::to_bytes(behind.hash_kv(0).body), test::to_bytes(source.hash_kv(0).body));
  EXPECT_EQ(test::to_bytes(behind.range({.key = "k", .range_end = "l"}).body),
            test::to_bytes(source.range({.key = "k", .range_end = "l"}).body));
  EXPECT_EQ(behind.store->lease_keys(7).size(), source.store->lease_keys(7).size());
  EXPECT_EQ(behind.store->size_bytes(), source.store->size_bytes());
}

TEST(StoreRestore, a_deferred_one_is_checked_first_and_loaded_from_the_engine) {
  World source;
  fill(source);
  World behind;
  behind.put("old", "state");
  EXPECT_FALSE(transfer(source, behind, Generation(2), "v45", 10).has_value());
  behind.store->abandon_restore();
  ASSERT_TRUE(transfer(source, behind, Generation(3), "", 10).has_value());
  EXPECT_LT(behind.store->restored_memory_bytes(), source.store->memory_bytes());
  EXPECT_EQ(behind.store->key_count(), 1U);
  behind.store->adopt_restored();
  EXPECT_EQ(behind.state_hash(), source.state_hash());
  EXPECT_EQ(behind.store->size_bytes(), source.store->size_bytes());
}

TEST(StoreRestore, may_be_deferred_after_any_record) {
  World source;
  fill(source);
  for (std::size_t records = 0; records < 70; ++records) {
    World behind;
    behind.put("old", "state");
    ASSERT_TRUE(transfer(source, behind, Generation(2), "", records).has_value());
    behind.store->adopt_restored();
    EXPECT_EQ(behind.state_hash(), source.state_hash()) << records;
    EXPECT_EQ(behind.store->size_bytes(), source.store->size_bytes()) << records;
  }
}

TEST(StoreRestore, a_deferred_one_does_not_read_the_loaded_records_again) {
  World source;
  fill(source);
  World behind;
  ASSERT_TRUE(transfer(source, behind, Generation(2), "", 40).has_value());
  const RevisionKey loaded = RecordKeys({GroupId(3), Generation(2)}).revision({25, 0});
  env::RecordBatch batch;
  batch.erase(Buffer::copy_of({loaded.data(), loaded.size()}));
  ASSERT_TRUE(behind.records.write(std::move(batch)));
  behind.store->adopt_restored();
  EXPECT_EQ(behind.store->size_bytes(), source.store->size_bytes());
}

// Later records go to the new generation, from which the store restarts.
TEST(StoreRestore, continues_in_the_new_generation) {
  World source;
  fill(source);
  World behind;
  behind.put("old", "state");
  ASSERT_TRUE(transfer(source, behind, Generation(2)).has_value());
  behind.store->adopt_restored();
  for (World* world : {&source, &behind}) {
    world->put("k1", "after");
    world->revoke(7);
    world->collect_all();
  }
  EXPECT_EQ(behind.state_hash(), source.state_hash());
  const auto again = make_store(GroupId(3), behind.records, {}, behind.observer);
  const Result<LogIndex> index = again->recover(Generation(2));
  ASSERT_TRUE(index.has_value()) << index.error().text;
  Hasher hasher;
  again->hash_into(hasher);
  EXPECT_EQ(hasher.value(), source.state_hash());
}

// N-05: an abandoned restore changes nothing.
TEST(StoreRestore, an_unfinished_one_changes_nothing) {
  World source;
  fill(source);
  World behind;
  behind.put("old", "state");
  const std::uint64_t before = behind.state_hash();
  ASSERT_TRUE(transfer(source, behind, Generation(2)).has_value());
  behind.store->abandon_restore();
  EXPECT_EQ(behind.state_hash(), before);
  behind.put("old", "again");
  behind.collect_all();
  EXPECT_EQ(behind.store->revision(), 3);
  EXPECT_TRUE(behind.observer.replaced.empty());
}

// N-04: the old state is compacted while the new one arrives, which itself has an unfinished compaction.
TEST(StoreRestore, compactions_of_both_states_are_independent) {
  World source;
  fill(source);
  World behind;
  for (int i = 0; i < 30; ++i) {
    behind.put("old" + std::to_string(i % 5), "state");
  }
  behind.compact(20);
  EXPECT_TRUE(behind.store->compact_step(1));
  source.compact(40);
  source.collect_all();
  ASSERT_TRUE(transfer(source, behind, Generation(2)).has_value());
  (void)behind.store->compact_step(1);
  behind.collect_all();
  behind.store->adopt_restored();
  while (source.store->compact_step(3)) {
  }
  while (behind.store->compact_step(1)) {
  }
  EXPECT_EQ(behind.state_hash(), source.state_hash());
  EXPECT_EQ(test::to_bytes(behind.hash_kv(0).body), test::to_bytes(source.hash_kv(0).body));
  for (World* world : {&source, &behind}) {
    world->put("k1", "after");
    world->collect_all();
  }
  const auto again = make_store(GroupId(3), behind.records, {}, behind.observer);
  ASSERT_TRUE(again->recover(Generation(2)).has_value());
  while (again->compact_step(3)) {
  }
  Hasher hasher;
  again->hash_into(hasher);
  EXPECT_EQ(hasher.value(), source.state_hash());
}

/// A restored cluster may begin with a bumped revision. No command created it, so it has no records.
TEST(StoreRestore, history_begins_after_a_compacted_revision_without_records) {
  World source;
  source.put("k", "kept");
  source.put("k2", "raised");
  source.compact(3);
  source.collect_all();
  World restored;
  ASSERT_TRUE(transfer(source, restored, Generation(2), "raised").has_value());
  restored.store->adopt_restored();
  const auto history = [&restored] { return restored.store->history({.from = {3, 0}, .key = "k", .end = "l"}, {}); };
  EXPECT_EQ(history().next_revision, 4);
  restored.put("k3", "later");
  const HistoryPage page = history();
  EXPECT_EQ(page.next_revision, 5);
  ASSERT_EQ(page.events.size(), 1U);
  EXPECT_EQ(page.events.front().mod_revision, 4);
}

TEST(StoreRestore, records_that_are_not_a_valid_state_are_refused) {
  World source;
  fill(source);
  World behind;
  const Result<LogIndex> hole = transfer(source, behind, Generation(2), "v45");
  ASSERT_FALSE(hole.has_value());
  EXPECT_EQ(hole.error().code, ErrorCode::corrupt);
  EXPECT_NE(hole.error().text.find("is missing"), std::string::npos) << hole.error().text;
  const Result<LogIndex> cut = transfer(source, behind, Generation(3), "last");
  ASSERT_FALSE(cut.has_value());
  EXPECT_NE(cut.error().text.find("is missing"), std::string::npos) << cut.error().text;
  behind.store->begin_restore(Generation(4));
  const Status headless = behind.store->restore(
      "\x02"
      "12345678",
      "12345678");
  ASSERT_FALSE(headless.has_value());
  EXPECT_NE(headless.error().text.find("not the meta record"), std::string::npos);
}

}  // namespace
}  // namespace quorate::etcd::store
