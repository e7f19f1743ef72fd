#include "service/lease_expiry_times.h"

#include <gtest/gtest.h>

namespace quorate::service {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

TEST(LeaseExpiryTimes, ANewLeaderSpreadsTheExpiriesOfMany) {
  const auto expired_within = [](std::size_t count, Duration passed) {
    std::vector<Expiring> leases;
    for (std::size_t i = 1; i <= count; ++i) {
      leases.push_back({.id = static_cast<std::int64_t>(i), .ttl = 10s});
    }
    LeaseExpiryTimes times;
    times.start(leases, Instant(1h), 1s);
    std::vector<std::int64_t> expired;
    times.take_expired(Instant(1h + 11s) + passed, count, expired);
    return expired.size();
  };
  EXPECT_EQ(expired_within(1000, 0s), 1000U) << "not many";
  EXPECT_EQ(expired_within(3000, -1ms), 0U);
  EXPECT_EQ(expired_within(3000, 999ms), 750U);
  EXPECT_EQ(expired_within(3000, 1999ms), 1500U);
  EXPECT_EQ(expired_within(3000, 4s), 3000U);
}

TEST(LeaseExpiryTimes, ARenewalNeitherShortensNorRevives) {
  LeaseExpiryTimes times;
  const Instant start(1h);
  const Expiring lease{.id = 1, .ttl = 10s};
  times.start({&lease, 1}, start, 5s);
  EXPECT_EQ(times.renew(1, start).remaining, 15s);
  std::vector<std::int64_t> expired;
  times.take_expired(start + 20s, 10, expired);
  EXPECT_EQ(times.renew(1, start + 20s).remaining, 0s);
}

TEST(LeaseExpiryTimes, AnIdThatWasCreatedAgainExpiresOnce) {
  LeaseExpiryTimes times;
  const Instant start(1h);
  times.add({.id = 1, .ttl = 1s}, start);
  times.remove(1);
  times.add({.id = 1, .ttl = 1s}, start);
  std::vector<std::int64_t> expired;
  times.take_expired(start + 2s, 10, expired);
  EXPECT_EQ(expired.size(), 1U);
}

TEST(LeaseExpiryTimes, ASuspensionGivesAtMostTheFullTtl) {
  LeaseExpiryTimes times;
  const Instant start(1h);
  times.add({.id = 1, .ttl = 1s}, start);
  times.extend_after_pause(start + 2s, 100s);
  EXPECT_EQ(times.time_to_live(1, start + 2s).remaining, 1s);
}

TEST(LeaseExpiryTimes, SpreadingMovesNoExpiryToAnEarlierTime) {
  std::vector<Expiring> leases;
  for (std::int64_t id = 1; id <= 2000; ++id) {
    leases.push_back({.id = id, .ttl = id == 1 ? 1000s : 10s});
  }
  LeaseExpiryTimes times;
  times.start(leases, Instant(1h), 0s);
  EXPECT_EQ(times.time_to_live(1, Instant(1h)).remaining, 1000s);
}

TEST(LeaseExpiryTimes, HoldALongTimeWithoutOverflow) {
  LeaseExpiryTimes times;
  const Expiring longest{.id = 1, .ttl = 9'000'000'000s};
  times.start({&longest, 1}, Instant(1h), 1s);
  std::vector<std::int64_t> expired;
  times.take_expired(Instant(1h + 10000h), 10, expired);
  EXPECT_TRUE(expired.empty());
  EXPECT_GT(times.time_to_live(1, Instant(1h)).remaining, 1'000'000'000s);
}

TEST(LeaseExpiryTimes, ARemovedIdStaysRemoved) {
  LeaseExpiryTimes times;
  const Instant start(1h);
  times.add({.id = 1, .ttl = 1s}, start);
  times.remove(1);
  times.shorten(1, 1s);
  times.requeue(1);
  EXPECT_EQ(times.renew(1, start).state, LeaseExpiryTimes::State::unknown);
  std::vector<std::int64_t> expired;
  times.take_expired(start + 2s, 10, expired);
  EXPECT_TRUE(expired.empty());
}

}  // namespace
}  // namespace quorate::service
