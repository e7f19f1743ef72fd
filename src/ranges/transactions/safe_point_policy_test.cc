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

}  // namespace
}  // namespace quorate::ranges
