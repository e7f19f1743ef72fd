#include "node/context/majority_clock.h"

#include <gtest/gtest.h>

namespace quorate::node {
namespace {

constexpr std::int64_t kHourMs = 3'600'000;

/// Node 1 of three voters. The true time is hour 100.
struct MajorityClockTest : ::testing::Test, env::Clock {
  [[nodiscard]] Instant now() const override { return instant; }
  [[nodiscard]] WallTime wall() const override { return {own_hour * kHourMs}; }
  void hear(std::uint64_t node, std::int64_t hour, Duration max_delay = {}) {
    sources.links.emplace_back().node = NodeId(node);
    sources.links.back().clock = peer::ClockReading{{hour * kHourMs}, instant, max_delay};
  }
  /// Both bounds, rounded to hours.
  [[nodiscard]] std::pair<int, int> hours() const {
    const auto rounded = [](WallTime time) { return static_cast<int>((time.unix_ms + kHourMs / 2) / kHourMs); };
    return {rounded(clock.majority_time().earliest), rounded(clock.majority_time().latest)};
  }

  Instant instant;
  std::int64_t own_hour = 100;
  MajorityClock::Sources sources{.voters = {NodeId(1), NodeId(2), NodeId(3)}};
  MajorityClock clock{*this, NodeId(1), [this] { return sources; }};
};

TEST_F(MajorityClockTest, IgnoresAJumpBetweenTwoHeartbeats) {
  hear(2, 100);
  hear(3, 100);
  for (const int hour : {100, 102, 98}) {
    own_hour = hour;
    EXPECT_EQ(hours(), std::pair(100, 100));
  }
  instant += std::chrono::hours(5);
  EXPECT_EQ(hours(), std::pair(105, 105)) << "the readings of silent peers advance";
}

TEST_F(MajorityClockTest, TwoClocksThatDisagreeGiveAnInterval) {
  hear(4, 100);
  EXPECT_FALSE(clock.majority_time().has_majority) << "a learner does not count";
  hear(2, 102);
  EXPECT_TRUE(clock.majority_time().has_majority);
  EXPECT_EQ(hours(), std::pair(100, 102));
}

TEST_F(MajorityClockTest, DelayedHeartbeatsDoNotTurnTheTimeBack) {
  hear(2, 99, std::chrono::hours(1));
  hear(3, 99, std::chrono::hours(1));
  EXPECT_EQ(clock.majority_time().latest.unix_ms, wall().unix_ms);
}

TEST_F(MajorityClockTest, APeerCountsOnlyOnceItsClockIsKnown) {
  sources.links.emplace_back().node = NodeId(2);
  EXPECT_FALSE(clock.majority_time().has_majority);
}

}  // namespace
}  // namespace quorate::node
