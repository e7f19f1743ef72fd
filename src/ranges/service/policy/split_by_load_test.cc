#include "ranges/service/policy/split_by_load.h"

#include <functional>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

/// 1,000 requests a second for ten seconds.
std::optional<std::string> split_key(std::uint32_t hot, const std::function<int(int)>& key_of) {
  Instant now;
  RangeLoad load(now, 0);
  for (int request = 0; request < 10'000; ++request) {
    static_cast<void>(load.count(now, std::to_string(100'000 + key_of(request))));
    now += std::chrono::milliseconds(1);
    if (request % 1000 == 999) {
      load.end_period(now, hot);
      EXPECT_EQ(load.per_second(), 1000U);
    }
  }
  return load.take_split_key(Descriptor{.id = RangeId(1)});
}

TEST(RangeLoad, AHotRangeSplitsInTheMiddleOfItsRequests) {
  const auto spread = [](int request) { return request * 37 % 101; };
  const std::optional<std::string> key = split_key(500, spread);
  ASSERT_TRUE(key);
  EXPECT_GT(*key, "100035");
  EXPECT_LT(*key, "100065");
  EXPECT_FALSE(split_key(2000, spread));
}

TEST(RangeLoad, NoSplitHelpsOneHotKeyOrRisingKeys) {
  EXPECT_FALSE(split_key(500, [](int) { return 7; }));
  EXPECT_FALSE(split_key(500, [](int request) { return request; }));
}

}  // namespace
}  // namespace quorate::ranges
