#include "admission/port/connection_limit.h"

#include <deque>

#include <gtest/gtest.h>

namespace quorate::admission {
namespace {

class ConnectionLimitTest : public ::testing::Test {
 protected:
  ConnectionLimitTest() { limit.update(1024, 20, 1U << 30); }

  bool connect(const std::string& host) {
    if (!limit.make_room({.host = host}, now)) {
      return false;
    }
    limit.admit(slots.emplace_back(Callback<>::to<&ConnectionLimitTest::on_displaced>(this, slots.size())));
    return true;
  }
  void flood() {
    while (connect("flood")) {
    }
  }
  void on_displaced(std::uint64_t number) { displaced.push_back(number); }

  bool has_memory = true;
  Instant now{};
  ConnectionLimit limit{[this](std::string_view host) { return has_memory || host == "modest"; }};
  std::deque<ConnectionLimit::Slot> slots;
  std::vector<std::uint64_t> displaced;
};

TEST_F(ConnectionLimitTest, FollowsTheDescriptors) {
  flood();
  EXPECT_EQ(limit.max_connections(), 700U);
  EXPECT_EQ(limit.connections(), 724U);
  limit.update(20'000, 744, 1U << 30);
  EXPECT_GT(limit.max_connections(), 17'000U);
  slots.clear();
  EXPECT_EQ(limit.connections(), 0U);
}

TEST_F(ConnectionLimitTest, AModestHostNeitherTakesNorRenewsTheSpareSlots) {
  has_memory = false;
  flood();
  const std::uint64_t spares = slots.size();
  EXPECT_TRUE(connect("modest"));
  EXPECT_FALSE(connect("flood"));
  now += ConnectionLimit::kMinStay;
  flood();
  ASSERT_EQ(displaced.size(), spares);
  EXPECT_EQ(displaced.back(), spares - 1);
}

TEST_F(ConnectionLimitTest, AnotherHostGetsInAtOnceAndOutlastsAFlood) {
  flood();
  const std::uint64_t number = slots.size();
  EXPECT_TRUE(connect("operator"));
  for (int i = 0; i < 3; ++i) {
    now += ConnectionLimit::kMinStay;
    flood();
  }
  EXPECT_EQ(displaced.size(), 1U + 3 * 23);
  for (const std::uint64_t one : displaced) {
    EXPECT_GE(one, limit.max_connections());
    EXPECT_NE(one, number);
  }
}

TEST_F(ConnectionLimitTest, SpareConnectionsBecomeRegularWhenMemoryIsFreeAgain) {
  has_memory = false;
  flood();
  EXPECT_EQ(limit.connections(), 24U);
  has_memory = true;
  EXPECT_TRUE(connect("flood"));
  has_memory = false;
  now += ConnectionLimit::kMinStay;
  flood();
  EXPECT_TRUE(displaced.empty());
}

}  // namespace
}  // namespace quorate::admission
