#include "zookeeper/service/watch_table.h"

#include <string>

#include <gtest/gtest.h>

#include "testing/fakes/heap_in_use_for_test.h"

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

}  // namespace
}  // namespace quorate::zookeeper
