#include "ranges/transactions/clock_skew_guard.h"

#include <chrono>
#include <cstdint>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

constexpr std::int64_t kYearMs = 365LL * 24 * 3600 * 1000;
constexpr Instant at_second(int second) { return Instant() + std::chrono::seconds(second); }

TEST(ClockSkewGuard, IgnoresAJumpUntilTheOtherClocksConfirmIt) {
  ClockSkewGuard clock(at_second(0), {1'000'000}, std::chrono::seconds(2));
  ASSERT_TRUE(clock.observe(at_second(0), {1'000'000}));
  clock.compare(at_second(0), {3, -4});
  EXPECT_FALSE(clock.observe(at_second(5), {1'005'000 + kYearMs})) << "the links still have the old offsets";
  EXPECT_EQ(clock.time(at_second(5), {1'005'000 + kYearMs}).unix_ms, 1'005'000);

  const WallTime ahead{1'007'000 + kYearMs};
  ASSERT_TRUE(clock.observe(at_second(7), ahead));
  clock.compare(at_second(7), {-kYearMs});
  EXPECT_EQ(clock.time(at_second(7), ahead).unix_ms, 1'007'000);
  clock.compare(at_second(7), {0, -kYearMs});
  EXPECT_EQ(clock.time(at_second(7), ahead).unix_ms, ahead.unix_ms);
}

TEST(ClockSkewGuard, OneClockThatIsBehindDoesNotMakeTimestampsLookAhead) {
  ClockSkewGuard clock(at_second(0), {kYearMs}, std::chrono::seconds(2));
  clock.compare(at_second(0), {-kYearMs});
  EXPECT_EQ(clock.lead_ms(at_second(0), kYearMs), 0);
  EXPECT_EQ(clock.lead_ms(at_second(1), kYearMs + 5000), 4000);
}

}  // namespace
}  // namespace quorate::ranges
