// A watcher that resumes reads its own records, and not the history of other keys.

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

struct Replay {
  std::vector<std::int64_t> revisions;
  int pages = 0;
  bool is_wide = false;
};

/// Reads the whole history of a range, as a watcher does.
Replay replay_range(test::World& world, ByteView key, ByteView end) {
  Replay replay;
  for (std::int64_t next = 2; next <= world.store->revision(); ++replay.pages) {
    const HistoryPage page =
        world.store->history({.from = {next, 0}, .key = key, .end = end, .is_wide = replay.is_wide}, {});
    for (const Event& event : page.events) {
      replay.revisions.push_back(event.mod_revision);
    }
    next = page.next_revision;
    replay.is_wide = page.is_wide;
    world.records.arrive();
  }
  return replay;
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
  EXPECT_FALSE(page.is_wide);
  EXPECT_EQ(page.events.size(), 1U);
  EXPECT_EQ(world.records.gets, 1U);
}

TEST(HistoryCost, ARangeWithTooManyChangedKeysReadsAllRecords) {
  test::World world;
  for (int i = 0; i < 40'000; ++i) {
    world.put(std::to_string(i), "v");
  }
  const Replay replay = replay_range(world, "0", "a");
  EXPECT_TRUE(replay.is_wide);
  EXPECT_EQ(replay.revisions.size(), 40'000U);
}

}  // namespace
}  // namespace quorate::etcd::store
