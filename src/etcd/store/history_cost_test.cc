// A watcher that resumes reads its own records, and a compaction visits the keys that have changed.

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

struct Replay {
  std::vector<std::int64_t> revisions;
  int pages = 0;
  std::uint64_t records = 0;
};

/// Reads the whole history of a range, as a watcher does.
Replay replay_range(test::World& world, ByteView key, ByteView end, std::int64_t from = 2) {
  Replay replay;
  const std::uint64_t records_before = world.store->stats().history_records;
  HistoryQuery query{.from = {from, 0}, .key = key, .end = end};
  for (; query.from.main <= world.store->revision(); ++replay.pages) {
    const HistoryPage page = world.store->history(query, {});
    for (const Event& event : page.events) {
      replay.revisions.push_back(event.mod_revision);
    }
    query.from = {page.next_revision, page.next_sub};
    query.changes = page.changes;
    world.records.arrive();
  }
  replay.records = world.store->stats().history_records - records_before;
  return replay;
}

/// Returns the number of slices that the compaction of all history takes.
int compact_all(test::World& world) {
  world.compact(world.store->revision());
  int slices = 1;
  for (; world.step(10); ++slices) {
  }
  return slices;
}

void move_to_disk(test::World& world) {
  world.collect_all();
  world.start();
  world.records.pending_percent = 100;
  world.records.gets = 0;
}

TEST(HistoryCost, AQuietRangeReadsNoRecord) {
  test::World world;
  for (int i = 0; i < 5000; ++i) {
    world.put("busy/" + std::to_string(i % 1000), "value");
  }
  move_to_disk(world);
  for (const auto& [key, end] : {std::pair{"busy/1x", ""}, {"quiet/", "quiet0"}, {"a", "busy"}}) {
    EXPECT_EQ(replay_range(world, key, end).pages, 1) << key;
  }
  EXPECT_EQ(world.records.gets, 0U);
}

TEST(HistoryCost, RareEventsAreFetchedTogether) {
  test::World world;
  std::vector<std::int64_t> expected;
  for (int i = 0; i < 5000; ++i) {
    world.put("busy/" + std::to_string(i % 1000), "value");
    if (i % 100 == 0) {
      const std::string key = "rare/" + std::to_string(i % 700);
      world.put(key, "value");
      expected.push_back(world.store->revision());
      if (i % 300 == 0) {
        world.erase(key);
        expected.push_back(world.store->revision());
      }
    }
  }
  move_to_disk(world);
  const Replay replay = replay_range(world, "rare/", "rare0");
  EXPECT_EQ(replay.revisions, expected);
  EXPECT_EQ(replay.pages, 2) << "one requests the records, and one reads them";
  EXPECT_LE(world.records.gets, 2 * expected.size());
}

TEST(HistoryCost, TheUnchangedKeysOfALargeRangeCostNothing) {
  test::World world;
  for (int i = 0; i < 3000; ++i) {
    world.put("large/" + std::to_string(i), "value");
  }
  const std::int64_t next = world.store->revision() + 1;
  world.put("other", "value");
  world.put("large/77", "value");
  move_to_disk(world);
  world.records.pending_percent = 0;
  const HistoryPage page = world.store->history({.from = {next, 0}, .key = "large/", .end = "large0"}, {});
  EXPECT_EQ(page.events.size(), 1U);
  EXPECT_EQ(world.records.gets, 1U);
}

TEST(HistoryCost, ARangeWithNearlyAllChangesReadsEachRecordOnce) {
  test::World world;
  for (int i = 0; i < 40'000; ++i) {
    world.put(std::to_string(i), "v");
  }
  const Replay replay = replay_range(world, "0", "a");
  EXPECT_EQ(replay.revisions.size(), 40'000U);
  EXPECT_EQ(replay.records, 40'000U);
}

TEST(HistoryCost, ChangesAllOverAWideRangeCostAFewRecordsEach) {
  constexpr int kKeys = 50'000;
  test::World world;
  for (int i = 0; i < kKeys; ++i) {
    world.put("wide/" + std::to_string(kKeys + i), "v");
  }
  const std::int64_t from = world.store->revision() + 1;
  std::vector<std::int64_t> expected;
  for (int i = 0; i < kKeys; ++i) {
    world.put("other", "v");
    if (i % 32 == 0) {
      world.put("wide/" + std::to_string(kKeys + (i * 7919 % kKeys)), "v");
      expected.push_back(world.store->revision());
    }
  }
  const Replay in_memory = replay_range(world, "wide/", "wide0", from);
  EXPECT_EQ(in_memory.revisions, expected);
  EXPECT_LT(in_memory.records, 3 * expected.size());
  move_to_disk(world);
  const Replay on_disk = replay_range(world, "wide/", "wide0", from);
  EXPECT_EQ(on_disk.revisions, expected);
  EXPECT_LT(on_disk.records, 3 * expected.size());
}

TEST(HistoryCost, ACompactionOfAFewRecordsSkipsTheOtherKeys) {
  test::World world;
  for (int i = 0; i < 20'000; ++i) {
    world.put(std::to_string(i), "v");
  }
  for (std::uint64_t round = 1; round <= 30; ++round) {
    world.put(std::to_string(round * 613), "again");
    world.erase(std::to_string(round * 419));
    EXPECT_LE(compact_all(world), 6) << "a slice visits 80 keys";
    EXPECT_EQ(world.store->stats().compacted_records, 3 * round - 1) << "the last deletion stays until the next round";
  }
  move_to_disk(world);
  EXPECT_EQ(world.store->key_count(), 20'000U - 30);
}

}  // namespace
}  // namespace quorate::etcd::store
