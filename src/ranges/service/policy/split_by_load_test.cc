#include "ranges/service/policy/split_by_load.h"

#include <functional>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

/// 1,000 requests a second for ten seconds.
RangeLoad load_after(std::uint32_t hot, const std::function<int(int)>& key_of) {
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
  return load;
}

std::optional<std::string> split_key(std::uint32_t hot, const std::function<int(int)>& key_of) {
  return load_after(hot, key_of).take_split_key(Descriptor{.id = RangeId(1)});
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

TEST(RangeLoad, NamesTheKeyThatPreventsASplitWhileTheRangeIsHot) {
  RangeLoad rising = load_after(500, [](int request) { return request; });
  EXPECT_FALSE(rising.take_split_key({}));
  EXPECT_EQ(rising.hot_key(), "");
  RangeLoad load = load_after(500, [](int request) { return request % 7 == 0 ? request : 7; });
  EXPECT_FALSE(load.take_split_key({}));
  EXPECT_EQ(load.hot_key(), "100007");
  load.end_period(load.period_began() + std::chrono::seconds(1), 500);
  EXPECT_EQ(load.hot_key(), "");
}

TEST(RangeLoad, TheSustainedLoadIgnoresBurstsAndDips) {
  Instant now;
  RangeLoad load(now, 10, 10);
  const auto sustained_after = [&](int periods, int requests) {
    for (; periods > 0; --periods) {
      for (int i = 0; i < requests; ++i) {
        static_cast<void>(load.count(now, "key"));
      }
      load.end_period(now += std::chrono::seconds(1), 0);
    }
    return load.sustained();
  };
  EXPECT_EQ(sustained_after(5, 90), 10U);
  EXPECT_EQ(sustained_after(6, 90), 90U);
  EXPECT_EQ(sustained_after(5, 0), 90U) << "a stall";
  EXPECT_FALSE(load.is_idle());
  EXPECT_EQ(sustained_after(1, 0), 0U);
  EXPECT_TRUE(load.is_idle());
}

}  // namespace
}  // namespace quorate::ranges
