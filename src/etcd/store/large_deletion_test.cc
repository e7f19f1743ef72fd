// A deletion of many keys needs little memory, is atomic across a crash, and one compaction frees its keys.

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"
#include "simulator/fakes/heap_in_use_for_test.h"

namespace quorate::etcd::store::test {
namespace {

class LargeDeletion : public ::testing::Test {
 protected:
  static constexpr std::int64_t kLease = 5;

  void fill(int keys, std::size_t key_bytes = 100, std::int64_t lease = 0) {
    world.grant(kLease, 100);
    for (int i = 0; i < keys; ++i) {
      std::string key = "k" + std::to_string(i * 7919 % keys);
      key.resize(key_bytes, 'x');
      world.put(key, "v", lease);
      if (i % 50 == 0) {
        world.collect_all();
      }
    }
    world.collect_all();
  }
  void compact_all() {
    world.compact(world.store->revision());
    do {
      world.collect_all();
    } while (world.step(100));
  }
  /// Restarts with an empty store, which is then the only holder of memory.
  void start_measuring() {
    world.records.discards_writes = true;
    world.observer.keeps_events = false;
    world.start();
  }
  std::size_t compared_records() {
    const auto view = std::make_shared<group::StateView>();
    world.store->open_view(view);
    const group::RecordSpace space{GroupId(3), group::kFirstGeneration};
    std::size_t count = 0;
    for (auto at = world.records.scan(space.first().view(), space.end_key().view()); at->valid(); at->next()) {
      ByteView value = at->value();
      count += view->name_of(at->key().substr(group::kSpaceBytes), value).starts_with("key ") ? 1 : 0;
    }
    return count;
  }

  World world{{.recent_bytes = 0, .max_events = 50, .max_unwritten_bytes = 10'000, .large_deletion_bytes = 1000}};
};

TEST_F(LargeDeletion, NeedsNoMemoryForEachKey) {
  if (!fakes::kMeasuresHeap) {
    GTEST_SKIP();
  }
  const std::function<void()> deletions[] = {
      [this] { world.erase("k", "l"); }, [this] { world.revoke(kLease); },
      [this] { world.run(CommandKind::txn, TxnBuilder().erase(true, {.key = "k", .range_end = "l"}).bytes); }};
  for (const auto& deletion : deletions) {
    start_measuring();
    fill(20'000, 100, &deletion == &deletions[1] ? kLease : 0);
    const std::int64_t before = fakes::heap_in_use_bytes();
    const std::uint64_t charge = world.store->memory_bytes();
    world.work = 3000;
    world.between = [before] { EXPECT_LT(fakes::heap_in_use_bytes() - before, 100'000); };
    deletion();
    EXPECT_EQ(world.store->key_count(), 0U);
    EXPECT_LE(world.store->memory_bytes(), charge);
  }
}

TEST_F(LargeDeletion, TheChargeFollowsTheAllocator) {
  if (!fakes::kMeasuresHeap) {
    GTEST_SKIP();
  }
  for (const std::size_t key_bytes : {8U, 50U, 100U, 1000U}) {
    start_measuring();
    const std::int64_t before = fakes::heap_in_use_bytes();
    // The server's allocator has coarser size classes than that of the tests, but no headers (16 of 96 bytes).
    const auto expect_true_charge = [&](const char* after) {
      const auto used = static_cast<double>(fakes::heap_in_use_bytes() - before);
      EXPECT_NEAR(static_cast<double>(world.store->memory_bytes()) / used, 1.02, 0.22) << after << key_bytes;
    };
    fill(5000, key_bytes);
    expect_true_charge("new keys of ");
    fill(5000, key_bytes, kLease);
    expect_true_charge("leased keys of ");
    world.erase("k", "l");
    expect_true_charge("deleted keys of ");
    fill(5000, key_bytes);
    expect_true_charge("recreated keys of ");
    world.erase("k", "l");
    compact_all();
    EXPECT_LT(world.store->memory_bytes(), 10'000U);
  }
}

TEST_F(LargeDeletion, ACompactionFreesTheOldVersionsOfABusyKey) {
  for (int i = 0; i < 2000; ++i) {
    world.put("k", "v");
  }
  world.compact(world.store->revision() - 2);
  while (world.step(1000)) {
  }
  EXPECT_LT(world.store->memory_bytes(), 3000U);
}

TEST_F(LargeDeletion, IsAtomicWhereverACrashCutsIt) {
  fill(500);
  const std::size_t filled = world.records.batches.size();
  const std::uint64_t before = world.state_hash();
  world.erase("k", "l");
  const std::uint64_t after = world.state_hash();
  const std::size_t early = world.records.batches.size();
  ASSERT_GT(early, filled + 5);
  for (std::size_t kept = early; kept >= filled; --kept) {
    world.records.crash(kept);
    world.start();
    ASSERT_EQ(world.state_hash(), before);
    world.erase("k", "l");
    world.collect_all();
    world.start();
    ASSERT_EQ(world.state_hash(), after);
  }
}

TEST_F(LargeDeletion, OneCompactionFreesTheKeysButKeepsTheTombstones) {
  fill(2000);
  const std::uint64_t full = world.store->memory_bytes();
  world.erase("k", "l");
  world.compact(world.store->revision());
  EXPECT_LT(world.store->memory_bytes(), full / 10 * 9) << "writes pass at once";
  compact_all();
  world.put("a", "v");
  world.collect_all();
  for (int starts = 0; starts < 2; ++starts, world.start()) {
    EXPECT_LT(world.store->memory_bytes(), full / 50);
    EXPECT_EQ(compared_records(), 2001U);
  }
  compact_all();
  EXPECT_EQ(world.records.record_count(), 3U) << "the meta record, the lease and the key";
  EXPECT_EQ(world.store->size_bytes(), world.store->record_bytes("a"));
}

}  // namespace
}  // namespace quorate::etcd::store::test
