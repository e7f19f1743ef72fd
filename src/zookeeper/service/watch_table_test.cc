#include "zookeeper/service/watch_table.h"

#include <random>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "simulator/fakes/heap_in_use_for_test.h"

namespace quorate::zookeeper {
namespace {

TEST(WatchTable, the_charge_is_what_the_allocator_reports) {
  if (!fakes::kMeasuresHeap) {
    GTEST_SKIP();
  }
  for (const WatchTable::Watcher watchers : {1U, 3U, 30U}) {
    for (const std::size_t path_bytes : {1U, 70U, 1000U}) {
      const std::int64_t before = fakes::heap_in_use_bytes();
      WatchTable watches({});
      std::size_t charged = 0;
      for (WatchTable::Watcher watcher = 1; watcher <= watchers; ++watcher) {
        for (int i = 0; i < 2000; ++i) {
          watches.add(watcher, std::string(path_bytes, 'p') + std::to_string(i), WatchKind::data);
        }
        charged += watches.bytes_of(watcher);
      }
      EXPECT_NEAR(static_cast<double>(charged) / static_cast<double>(fakes::heap_in_use_bytes() - before), 1, 0.12)
          << watchers << " " << path_bytes;
    }
  }
}

TEST(WatchTable, the_charge_of_a_path_passes_to_a_remaining_watcher) {
  const std::string path = "/" + std::string(10'000, 'p');
  WatchTable watches({});
  watches.add(3, path, WatchKind::persistent);
  watches.add(2, path, WatchKind::data);
  watches.add(1, path, WatchKind::data);
  EXPECT_LT(watches.bytes_of(2) + watches.bytes_of(3), path.size());
  EXPECT_TRUE(watches.remove_some(1, 1));
  EXPECT_GT(watches.bytes_of(2), path.size());
  std::vector<WatchTable::Event> events;
  watches.fire({.kind = tree::Change::Kind::data_set, .path = path}, events);
  EXPECT_EQ(watches.bytes_of(2), 0U);
  EXPECT_GT(watches.bytes_of(3), path.size());
}

DataWatchCounts count_by_walk(const WatchTable& watches) {
  std::set<WatchTable::Watcher> watchers;
  std::set<std::string> paths;
  std::size_t pairs = 0;
  for (std::size_t bucket = 0; bucket < watches.buckets(); ++bucket) {
    watches.for_each_in(bucket, [&](WatchTable::Watcher watcher, const std::string& path, WatchKinds kinds) {
      if (kinds != std::to_underlying(WatchKind::children)) {
        watchers.insert(watcher);
        paths.insert(path);
        ++pairs;
      }
    });
  }
  return {.connections = watchers.size(), .paths = paths.size(), .watches = pairs};
}

TEST(WatchTable, the_counts_of_data_watches_follow_every_change) {
  const std::vector<std::string> paths{"/", "/a", "/a/b", "/a/c"};
  WatchTable watches({});
  std::mt19937 random(1);
  std::vector<WatchTable::Event> events;
  for (int step = 0; step < 5000; ++step) {
    const WatchTable::Watcher watcher = 1 + random() % 3;
    const std::string& path = paths[random() % paths.size()];
    switch (random() % 5) {
      case 0: watches.remove(watcher, path, static_cast<WatchKinds>(random() % 16)); break;
      case 1: static_cast<void>(watches.remove_some(watcher, 1)); break;
      case 2: watches.fire({.kind = static_cast<tree::Change::Kind>(random() % 3), .path = path}, events); break;
      default: watches.add(watcher, path, static_cast<WatchKind>(1U << (random() % 4)));
    }
    ASSERT_EQ(watches.data_watches(), count_by_walk(watches)) << step;
  }
}

}  // namespace
}  // namespace quorate::zookeeper
