#include "ranges/transactions/cluster_clock.h"

#include <chrono>
#include <cstdint>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(ClusterClock, RunsLikeRealTimeWhateverTheWallClockSays) {
  using std::chrono::seconds;
  ClusterClock clock;
  EXPECT_EQ(clock.time(Instant(), {1'000'000}), seconds(1000));
  clock.set(seconds(1000), Instant(), seconds(60));
  const Instant later = Instant() + seconds(32);
  EXPECT_EQ(clock.time(later, {1'032'000}), seconds(1032));
  EXPECT_EQ(clock.time(later, {9'000'000}), seconds(1033));
  EXPECT_EQ(clock.time(later, {-5}), seconds(1031));

  const Instant idle = Instant() + seconds(64);
  EXPECT_EQ(clock.time(idle, {9'000'000}), seconds(9000));
  EXPECT_EQ(clock.time(idle, {5}), seconds(1062));
  EXPECT_EQ(clock.time(idle, {INT64_MAX}), seconds(1062));
}

}  // namespace
}  // namespace quorate::ranges
