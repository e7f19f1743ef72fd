#include "usage/recent_keys.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::usage {
namespace {

constexpr WallTime at_minute(std::int64_t minute) { return {minute * 60'000}; }

TEST(RecentKeysTest, AWriteCountsForAnHour) {
  RecentKeys keys;
  keys.note_write("a", 10, at_minute(100));
  keys.expire(at_minute(160));
  EXPECT_EQ(keys.recent_bytes("a", 10), 10U);
  EXPECT_EQ(keys.recent_bytes("b", 10), 0U);
  keys.expire(at_minute(165));
  EXPECT_EQ(keys.recent_bytes("a", 10), 0U);
}

TEST(RecentKeysTest, ASampleEstimatesManySmallKeysAndKeepsALargeOne) {
  RecentKeys keys;
  keys.note_write("large", 1'000'000, at_minute(100));
  for (int i = 0; i < 50'000; ++i) {
    keys.note_write("new/" + std::to_string(i), 100, at_minute(100 + i % 10));
  }
  std::uint64_t new_bytes = 0;
  std::uint64_t old_bytes = 0;
  for (int i = 0; i < 50'000; ++i) {
    new_bytes += keys.recent_bytes("new/" + std::to_string(i), 100);
    old_bytes += keys.recent_bytes("old/" + std::to_string(i), 100);
  }
  EXPECT_TRUE(keys.is_sampled());
  EXPECT_NEAR(static_cast<double>(new_bytes), 5e6, 4e5);
  EXPECT_EQ(old_bytes, 0U);
  EXPECT_EQ(keys.recent_bytes("large", 1'000'000), 1'000'000U);
  keys.expire(at_minute(200));
  EXPECT_FALSE(keys.is_sampled());
}

}  // namespace
}  // namespace quorate::usage
