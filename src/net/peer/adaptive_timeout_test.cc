#include "net/peer/adaptive_timeout.h"

#include <gtest/gtest.h>

namespace quorate::peer {
namespace {

using namespace std::chrono_literals;

class AdaptiveTimeoutTest : public testing::Test {
 protected:
  AdaptiveTimeoutTest() { timeout.on_link_up(now - 1s); }

  const Instant now{1000s};
  RecentMaximum mistakes{600s};
  AdaptiveTimeout timeout{100ms, 1s, mistakes};
};

TEST_F(AdaptiveTimeoutTest, ANewLinkHasTheFixedValueUntilItIsMeasured) {
  EXPECT_EQ(timeout.at(now - 1ms), 1s);
  EXPECT_EQ(timeout.at(now), 250ms);
}

TEST_F(AdaptiveTimeoutTest, FollowsTheLongestDelayUpToTheFixedValue) {
  timeout.on_delay(now, 120ms);
  timeout.on_delay(now, 1ms);
  EXPECT_EQ(timeout.at(now), 460ms);
  timeout.on_delay(now, 1h);
  EXPECT_EQ(timeout.at(now), 1s);
}

TEST_F(AdaptiveTimeoutTest, ADelayCountsForOneWindowAndNotForTwo) {
  timeout.on_delay(now, 120ms);
  timeout.on_delay(now + 30s, 1ms);
  EXPECT_EQ(timeout.at(now + 30s), 460ms);
  EXPECT_EQ(timeout.at(now + 60s), 250ms);
}

TEST_F(AdaptiveTimeoutTest, AWrongSuspicionCountsMuchLonger) {
  timeout.on_wrong_suspicion(now, 260ms);
  EXPECT_EQ(timeout.at(now + 10min), 880ms);
  EXPECT_EQ(timeout.at(now + 20min), 250ms);
}

TEST_F(AdaptiveTimeoutTest, RareHeartbeatsRaiseItsLeastValue) {
  AdaptiveTimeout slow(200ms, 1s, mistakes);
  slow.on_link_up(now - 1s);
  EXPECT_EQ(slow.at(now), 500ms);
}

}  // namespace
}  // namespace quorate::peer
