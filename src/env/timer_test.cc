#include "env/timer.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::env {
namespace {

class TimerTest : public ::testing::Test {
 protected:
  [[nodiscard]] Instant at(int ms) const { return start_ + std::chrono::milliseconds(ms); }
  void on_fired(std::uint64_t) {
    EXPECT_FALSE(timer_->is_armed());
    fired_.push_back(loop_.now());
  }
  std::vector<Instant> run() {
    loop_.pass(std::chrono::seconds(1));
    return fired_;
  }

  fakes::TestLoop loop_;
  const Instant start_ = loop_.now();
  std::optional<Timer> timer_{std::in_place, loop_, Callback<>::to<&TimerTest::on_fired>(this)};
  std::vector<Instant> fired_;
};

TEST_F(TimerTest, ArmReplacesTheDeadline) {
  timer_->arm(at(10));
  timer_->arm(at(20));
  EXPECT_EQ(run(), std::vector{at(20)});
}

TEST_F(TimerTest, ArmNoLaterThanKeepsTheEarliestDeadline) {
  timer_->arm_no_later_than(at(20));
  timer_->arm_no_later_than(at(10));
  timer_->arm_no_later_than(at(30));
  EXPECT_EQ(run(), std::vector{at(10)});
}

TEST_F(TimerTest, DoesNotFireAfterItsDestruction) {
  timer_->arm(at(10));
  timer_.reset();
  EXPECT_TRUE(run().empty());
}

}  // namespace
}  // namespace quorate::env
