#include "etcd/store/store_stats.h"

#include <gtest/gtest.h>

namespace quorate::etcd::store {
namespace {

using std::chrono::milliseconds;

TEST(ApplyCounts, CommandsOfOneIterationShareItsTime) {
  StoreStats stats;
  ApplyCounts counts;
  counts.add(CommandKind::put, true);
  counts.add(CommandKind::put, true);
  counts.add(CommandKind::txn, false);
  counts.on_time(milliseconds(3), milliseconds(100), stats);
  ASSERT_EQ(stats.apply_times.size(), 2U);
  EXPECT_EQ(stats.apply_times.at({CommandKind::put, true}).sum(), 2'000'000);
  EXPECT_EQ(stats.apply_times.at({CommandKind::txn, false}).sum(), 1'000'000);
  EXPECT_EQ(stats.slow_commands, 0U);
}

TEST(ApplyCounts, ACommandThatTakesSeveralIterationsCountsWithAllOfThem) {
  StoreStats stats;
  ApplyCounts counts;
  for (int i = 0; i < 50; ++i) {
    counts.on_time(milliseconds(4), milliseconds(100), stats);
  }
  EXPECT_TRUE(stats.apply_times.empty());
  counts.add(CommandKind::txn, true);
  counts.on_time(milliseconds(1), milliseconds(100), stats);
  EXPECT_EQ(stats.apply_times.at({CommandKind::txn, true}).sum(), 201'000'000);
  EXPECT_EQ(stats.slow_commands, 1U);
}

}  // namespace
}  // namespace quorate::etcd::store
