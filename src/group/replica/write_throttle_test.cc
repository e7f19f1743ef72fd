#include "group/replica/write_throttle.h"

#include <vector>

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

/// Writes of 10 bytes each, as fast as the throttle allows, and a follower that accepts some of them each millisecond.
class WriteThrottleTest : public testing::Test {
 protected:
  void write(std::uint64_t count) {
    for (; count > 0; --count) {
      last_ = last_.next();
      throttle_.on_appended(last_, 10);
    }
  }
  [[nodiscard]] bool must_wait() {
    const WriteThrottle::Follower follower{NodeId(2), taken_, gets_snapshot_};
    return throttle_.may_have_to_wait() && throttle_.must_wait(now_, {&follower, 1});
  }
  /// Clients write `speed` entries per millisecond when they may. Returns the number of entries written.
  std::uint64_t run(Duration time, std::uint64_t speed, std::uint64_t follower_speed) {
    const std::uint64_t before = last_.value();
    for (; time > Duration{}; time -= 1ms) {
      now_ += 1ms;
      for (std::uint64_t i = 0; i < speed && !must_wait(); ++i) {
        write(1);
        if (!must_wait()) {
          throttle_.on_none_waiting();
        }
      }
      taken_ = LogIndex(std::min(last_.value(), taken_.value() + follower_speed));
    }
    return last_.value() - before;
  }
  [[nodiscard]] std::uint64_t lag() const { return 10 * (last_.value() - taken_.value()); }

  WriteThrottleLimits limits_{.near_bytes = 1000, .snapshot_bytes = 5000, .stall_timeout = 50ms, .longest_wait = 100ms};
  WriteThrottle throttle_{limits_};
  Instant now_{1s};
  LogIndex last_;
  LogIndex taken_;
  bool gets_snapshot_ = false;
};

TEST_F(WriteThrottleTest, AFollowerThatKeepsUpCostsNothing) { EXPECT_EQ(run(1s, 10, 10), 10'000U); }

TEST_F(WriteThrottleTest, AFollowerThatIsALittleSlowerIsNotLeftBehind) {
  run(1s, 10, 8);
  EXPECT_LE(lag(), 1500U);
}

TEST_F(WriteThrottleTest, AFollowerThatIsFarBehindCatchesUpUnderAnyLoad) {
  write(10'000);
  const std::uint64_t written = run(1500ms, 100, 20);
  EXPECT_LE(lag(), 1500U);
  EXPECT_GE(written, 10'000U) << "writers go on at half of its speed";
}

TEST_F(WriteThrottleTest, AFollowerThatCatchesUpInBurstsDelaysNoWrites) {
  write(10'000);
  for (int burst = 0; burst < 10; ++burst) {
    EXPECT_EQ(run(1ms, 1, 200) + run(39ms, 1, 0), 40U);
  }
}

TEST_F(WriteThrottleTest, APausedFollowerDelaysNoWrites) {
  run(100ms, 10, 10);
  run(100ms, 10, 0);
  EXPECT_EQ(run(1s, 10, 0), 10'000U);
}

TEST_F(WriteThrottleTest, NoWriteWaitsLong) {
  write(10'000);
  run(10ms, 10, 1);
  write(1000);
  Duration waited{};
  for (; must_wait(); waited += 1ms) {
    now_ += 1ms;
    taken_ = taken_.next();
  }
  EXPECT_LE(waited, 100ms);
  EXPECT_GE(waited, 90ms);
  write(1);
  EXPECT_FALSE(must_wait()) << "all that waited go together";
  throttle_.on_none_waiting();
  EXPECT_TRUE(must_wait());
}

TEST_F(WriteThrottleTest, ASnapshotTransferSlowsWritersOnlyWhenTheLogBehindItIsLong) {
  gets_snapshot_ = true;
  write(500);
  EXPECT_FALSE(must_wait());
  write(1);
  EXPECT_TRUE(must_wait());
}

TEST_F(WriteThrottleTest, EntriesThatWereReplacedDoNotCountTwice) {
  write(90);
  last_ = LogIndex();
  throttle_.on_discarded(LogIndex());
  write(90);
  EXPECT_FALSE(throttle_.may_have_to_wait() && must_wait());
}

}  // namespace
}  // namespace quorate::group
