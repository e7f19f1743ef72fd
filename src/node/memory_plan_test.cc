#include "node/memory_plan.h"

#include <gtest/gtest.h>

namespace quorate::node {
namespace {

TEST(MemoryPlanTest, ThePartsAddUpToTheLimit) {
  for (std::uint64_t limit = kMinPlannedBytes; limit < 1ULL << 40; limit += limit / 7) {
    const MemoryPlan plan = plan_memory(limit);
    EXPECT_EQ(MemoryPlan::kProcessBytes + plan.cache_bytes() + plan.reserve_bytes() + plan.pool_bytes(), limit);
    EXPECT_GE(plan.max_data_bytes, limit / 32 * 13);
  }
}

TEST(MemoryPlanTest, ClientsGetWhatIsFree) {
  const auto client_mib = [](const MemoryReading& reading) {
    return divide_pool(plan_memory(256U << 20), reading).client_limit_bytes >> 20;
  };
  EXPECT_EQ(client_mib({}), 144U);
  EXPECT_EQ(client_mib({.data_bytes = 96U << 20}), 48U);
  EXPECT_EQ(client_mib({.data_bytes = 200U << 20}), 32U);
  EXPECT_EQ(client_mib({.resident_bytes = 160U << 20}), 48U);
  EXPECT_EQ(client_mib({.client_bytes = 100U << 20, .resident_bytes = 160U << 20}), 144U);
}

TEST(MemoryPlanTest, TheLimitOfTheOperatorWins) {
  EXPECT_EQ(divide_pool(plan_memory(256U << 20), {}, 1000).client_limit_bytes, 1000U);
}

TEST(MemoryPlanTest, WithoutALimitClientsGetAPartOfTheMachine) {
  const MemoryPlan plan = plan_memory(0);
  EXPECT_EQ(plan.max_data_bytes, 0U);
  EXPECT_EQ(divide_pool(plan, {}).client_limit_bytes, 1U << 30);
  EXPECT_EQ(divide_pool(plan, {.machine_bytes = 64ULL << 30}).client_limit_bytes, 16ULL << 30);
}

TEST(MemoryPlanTest, DataAndWatchesStayWithinThePoolWhicheverGrowsFaster) {
  const MemoryPlan plan = plan_memory(256U << 20);
  for (std::uint64_t data_step = 1U << 12; data_step <= 1U << 20; data_step *= 2) {
    constexpr std::uint64_t kKeptStep = 3U << 14;
    MemoryReading now;
    for (int i = 0; i < 30'000; ++i) {
      const PoolShares shares = divide_pool(plan, now);
      now.client_limit_bytes = shares.client_limit_bytes;
      ASSERT_LE(now.kept_bytes, now.client_limit_bytes / 4 * 3);
      now.kept_bytes += now.kept_bytes + kKeptStep <= now.client_limit_bytes / 4 * 3 ? kKeptStep : 0;
      now.data_bytes += now.data_bytes + shares.lent_bytes < plan.max_data_bytes ? data_step : 0;
    }
    EXPECT_LT(now.data_bytes + now.kept_bytes, plan.pool_bytes());
    EXPECT_GT(now.data_bytes + now.kept_bytes, plan.pool_bytes() / 8 * 7);
  }
}

TEST(MemoryPlanTest, AFloodNeitherRaisesItsLimitNorStopsWrites) {
  const MemoryPlan plan = plan_memory(256U << 20);
  for (std::uint64_t data = 0; data < plan.max_data_bytes; data += 1U << 20) {
    const std::uint64_t limit = divide_pool(plan, {.data_bytes = data}).client_limit_bytes;
    const PoolShares shares = divide_pool(plan, {.data_bytes = data, .kept_bytes = limit, .client_limit_bytes = limit});
    EXPECT_EQ(shares.client_limit_bytes, limit);
    EXPECT_LT(data + shares.lent_bytes, plan.max_data_bytes);
  }
}

}  // namespace
}  // namespace quorate::node
