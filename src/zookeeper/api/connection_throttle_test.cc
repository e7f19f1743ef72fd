#include "zookeeper/api/connection_throttle.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// How many of `clients` are admitted, if they arrive evenly over one second.
int admitted(ConnectionThrottle& throttle, int clients, Instant& now) {
  int count = 0;
  for (int i = 0; i < clients; ++i) {
    now += Duration(seconds(1)) / clients;
    count += throttle.admit(true, now) ? 1 : 0;
  }
  return count;
}

TEST(ConnectionThrottle, IsOffByDefault) {
  ConnectionThrottle throttle({});
  Instant now;
  EXPECT_EQ(admitted(throttle, 10'000, now), 10'000);
}

TEST(ConnectionThrottle, AdmitsABurstAndThenTheRate) {
  ConnectionThrottle throttle({.tokens = 20, .fill_count = 5, .fill_time = milliseconds(500)});
  Instant now;
  EXPECT_EQ(admitted(throttle, 100, now), 29);
  EXPECT_EQ(admitted(throttle, 100, now), 10);
}

TEST(ConnectionThrottle, ANewSessionMayCostMoreThanAnOldOne) {
  ConnectionThrottle throttle(
      {.tokens = 6, .fill_time = seconds(100), .global_session_weight = 3, .renew_session_weight = 2});
  const Instant now;
  EXPECT_TRUE(throttle.admit(true, now));
  EXPECT_TRUE(throttle.admit(false, now));
  EXPECT_FALSE(throttle.admit(false, now));
}

TEST(ConnectionThrottle, ALastingCrowdIsRefusedBeforeTheBucketIsEmpty) {
  ConnectionThrottle throttle({.tokens = 10,
                               .fill_count = 10,
                               .fill_time = seconds(1),
                               .freeze_time = milliseconds(10),
                               .drop_decrease = 0.02,
                               .decrease_ratio = 0.5});
  Instant now;
  for (int i = 0; i < 20; ++i) {
    (void)admitted(throttle, 100, now);
  }
  EXPECT_LE(admitted(throttle, 100, now), 11);
  int in_a_row = 0;  // consecutive refusals
  int longest = 0;
  for (int i = 0; i < 1000; ++i) {
    now += milliseconds(10);
    in_a_row = throttle.admit(true, now) ? 0 : in_a_row + 1;
    longest = std::max(longest, in_a_row);
  }
  EXPECT_LT(longest, 100) << "everybody has a chance within a second";
  now += seconds(1);
  for (int i = 0; i < 100; ++i) {
    now += seconds(1);
    (void)throttle.admit(true, now);
  }
  EXPECT_TRUE(throttle.admit(true, now)) << "the crowd has gone";
}

}  // namespace
}  // namespace quorate::zookeeper
