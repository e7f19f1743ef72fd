#include "zookeeper/service/watch_removal.h"

#include <string>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::zookeeper {
namespace {

TEST(WatchRemoval, each_loop_iteration_removes_one_slice) {
  constexpr std::size_t kSlice = WatchRemoval::kSliceWatches;
  fakes::TestLoop loop;
  WatchTable watches({});
  WatchRemoval removal(watches, loop, loop);
  for (std::size_t i = 0; i < 3 * kSlice; ++i) {
    watches.add(1, "/" + std::to_string(i), WatchKind::data);
  }
  watches.add(2, "/0", WatchKind::data);
  removal.begin(1);
  EXPECT_EQ(watches.size(), 2 * kSlice + 1);
  ASSERT_TRUE(loop.fire_next(loop.now()));
  EXPECT_EQ(watches.size(), kSlice + 1);
  ASSERT_TRUE(loop.fire_next(loop.now()));
  EXPECT_EQ(watches.size(), 1U);
  EXPECT_NE(watches.find(2, "/0"), 0);
  EXPECT_FALSE(loop.fire_next(loop.now()));
}

}  // namespace
}  // namespace quorate::zookeeper
