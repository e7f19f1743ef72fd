#include "ranges/service/policy/key_expiry.h"

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(KeyExpiry, AScanIsDueOnceTheFirstKeyHasExpired) {
  const Instant now(std::chrono::seconds(7));
  const auto scan_for = [now](std::int64_t expiry_s) {
    RangeState state;
    state.next_expiry_s = expiry_s;
    return next_expiry_scan(state, now, {100'000}, Instant());
  };
  EXPECT_EQ(scan_for(0), Instant::max());
  EXPECT_EQ(scan_for(95), now);
  EXPECT_EQ(scan_for(100), now);
  EXPECT_EQ(scan_for(101), now + std::chrono::seconds(2));
}

TEST(KeyExpiry, AWriteGetsATimeAtWhichNoKeyExpiresEarly) {
  constexpr std::int64_t kWaits = -1;
  const env::MajorityTime close{{1000}, {6000}};
  const env::MajorityTime apart{{1000}, {6001}};
  const env::MajorityTime minority{{1000}, {2000}, /*has_majority=*/false};
  const Pair with_ttl{.ttl_s = 1};
  struct Case {
    const char* description;
    Operation write;
    std::int64_t if_close, if_apart, if_minority;
  };
  const Case cases[] = {
      {"an erasure", Erase{}, 6000, 6001, 2000},
      {"a put", Put{{Pair()}}, 6000, 6001, 2000},
      {"a put that starts a TTL", Put{{Pair(), with_ttl}}, 6000, 6001, kWaits},
      {"a swap, which may find its key expired", CompareAndSwap{}, 1000, 1000, kWaits},
      {"a swap that also starts a TTL", CompareAndSwap{with_ttl}, 1000, kWaits, kWaits},
      {"a measurement", Measured{}, 6000, 6001, 2000},
      {"a measurement that deletes a key", Measured{.expired = {Buffer::copy_of("k")}}, 1000, 1000, kWaits},
  };
  for (const Case& one : cases) {
    SCOPED_TRACE(one.description);
    const auto time_at = [&](const env::MajorityTime& now) {
      return command_time(one.write, now).value_or(WallTime{kWaits}).unix_ms;
    };
    EXPECT_EQ(time_at(close), one.if_close);
    EXPECT_EQ(time_at(apart), one.if_apart);
    EXPECT_EQ(time_at(minority), one.if_minority);
  }
}

}  // namespace
}  // namespace quorate::ranges
