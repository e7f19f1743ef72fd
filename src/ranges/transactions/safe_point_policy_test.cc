#include "ranges/transactions/safe_point_policy.h"

#include <chrono>
#include <cstdint>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

struct TestRetention {
  /// The planned transaction safe point at `time_ms`, as a time; 0: no change.
  std::uint64_t txn_safe_point_at(std::uint64_t time_ms) {
    const mvcc::Timestamp to = plan_safe_point(state, options, time_ms).txn_safe_point;
    if (to != 0) {
      state.apply(RaiseTxnSafePoint{to, time_ms});
    }
    return mvcc::physical_ms_of(to);
  }

  TransactionState state{.timestamp_window = {.end_ms = 900'000}};
  TransactionOptions options{.retention = std::chrono::seconds(10),
                             .client_safe_point_lasts = std::chrono::seconds(100)};
};

TEST(Retention, MovesInStepsAndStopsWhenTheClusterIsIdle) {
  TestRetention test;
  EXPECT_EQ(test.txn_safe_point_at(50'000), 40'000U);
  EXPECT_EQ(test.txn_safe_point_at(54'999), 0U);
  EXPECT_EQ(test.txn_safe_point_at(909'000), 899'000U);
  EXPECT_EQ(test.txn_safe_point_at(911'000), 900'000U);
  EXPECT_EQ(test.txn_safe_point_at(999'000), 0U);
}

TEST(Retention, YieldsToAClientUntilItStopsRaisingTheSafePoint) {
  TestRetention test;
  test.state.apply(RequestSafePoint{mvcc::timestamp_at(1000), 50'000});
  EXPECT_EQ(test.txn_safe_point_at(50'000), 1000U);
  test.state.apply(RequestSafePoint{mvcc::timestamp_at(1000), 140'000});
  EXPECT_EQ(test.txn_safe_point_at(149'999), 0U);
  EXPECT_EQ(test.txn_safe_point_at(150'000), 140'000U);
  test.options.retention = {};
  EXPECT_EQ(test.txn_safe_point_at(800'000), 0U);
}

TEST(Retention, WritesNothingWhileAServiceSafePointBlocksGc) {
  TestRetention test;
  test.state.apply(SetServiceSafePoint{{"backup", mvcc::timestamp_at(20'000), 70'000}, 20'000});
  test.state.apply(RequestSafePoint{mvcc::timestamp_at(30'000), 30'000});
  EXPECT_EQ(test.txn_safe_point_at(50'000), 20'000U);
  EXPECT_EQ(test.txn_safe_point_at(69'999), 0U);
  EXPECT_EQ(test.txn_safe_point_at(70'000), 30'000U);
}

TEST(SafePointPolicy, TheStepIsHalfOfTheRetentionUnlessItIsSet) {
  using std::chrono::minutes;
  EXPECT_EQ(safe_point_step_of({.retention = minutes(4)}), minutes(2));
  EXPECT_EQ(safe_point_step_of({.retention = minutes(4), .safe_point_step = minutes(3)}), minutes(3));
  EXPECT_EQ(safe_point_step_of({.retention = minutes(0)}), minutes(10));
}

TEST(SafePointPolicy, PlansBothSafePoints) {
  struct Row {
    const char* description;
    // The state and the plan, in seconds. It is second 200, so the retention allows 190, in steps of 5.
    std::uint64_t txn = 0, gc = 0, wanted = 0, service = 999, next_txn = 0, next_gc = 0;
    bool is_blocked = false;
  };
  const Row rows[] = {
      {.description = "a whole step", .txn = 185, .gc = 185, .next_txn = 190},
      {.description = "less than a step", .txn = 186, .gc = 186},
      {.description = "a request that is already met", .txn = 186, .gc = 186, .wanted = 186},
      {.description = "a request needs no whole step", .txn = 186, .gc = 186, .wanted = 187, .next_txn = 190},
      {.description = "GC follows up to the retention", .txn = 190, .next_gc = 190},
      {.description = "GC does not follow beyond it", .txn = 191},
      {.description = "except as far as requested", .txn = 195, .wanted = 192, .next_gc = 192},
      {.description = "a service safe point below the target", .service = 189, .next_txn = 189, .is_blocked = true},
      {.description = "a service safe point at the target", .service = 190, .next_txn = 190},
  };
  const auto at = [](std::uint64_t second) { return mvcc::timestamp_at(1000 * second); };
  for (const Row& row : rows) {
    SCOPED_TRACE(row.description);
    TestRetention test;
    test.state.txn_safe_point = at(row.txn);
    test.state.safe_point = at(row.gc);
    test.state.wanted = at(row.wanted);
    test.state.service_safe_points.push_back({"backup", at(row.service), 900'000});
    const SafePointPlan plan = plan_safe_point(test.state, test.options, 200'000);
    EXPECT_EQ(plan.txn_safe_point, at(row.next_txn));
    EXPECT_EQ(plan.safe_point, at(row.next_gc));
    EXPECT_EQ(plan.service_safe_point != nullptr, row.is_blocked);
  }
}

}  // namespace
}  // namespace quorate::ranges
