#include "ranges/range_table/transaction_state.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

/// Round-trips the command and the state through their encodings.
void run(TransactionState& state, const TransactionCommand& command) {
  state.apply(decode_transaction_command(encode_transaction_command(command)).value());
  state = decode_transaction_state(encode_transaction_state(state)).value();
}

TEST(TransactionState, ANewHolderBeginsAfterTheLastWindow) {
  TransactionState state;
  run(state, ReserveWindow{NodeId(1), Incarnation(1), 5000, 1000});
  run(state, ReserveWindow{NodeId(1), Incarnation(1), 5500, 1000});
  EXPECT_EQ(state.timestamp_window, (TimestampWindow{NodeId(1), Incarnation(1), 0, 6500, 5500}));
  run(state, ReserveWindow{NodeId(1), Incarnation(2), 5600, 1000});
  EXPECT_EQ(state.timestamp_window, (TimestampWindow{NodeId(1), Incarnation(2), 6500, 7500, 6500}));
  run(state, ReserveWindow{NodeId(2), Incarnation(1), 6000, 1000});
  EXPECT_EQ(state.timestamp_window.holder, NodeId(1)) << "a late command of an earlier leader";
}

TEST(TransactionState, TheTxnSafePointAndServiceSafePointsBoundEachOther) {
  TransactionState state;
  run(state, SetServiceSafePoint{{"late", 70, 300}, 100});
  run(state, SetServiceSafePoint{{"early", 50, 200}, 100});
  run(state, RaiseTxnSafePoint{90, 199});
  run(state, RaiseSafePoint{90});
  EXPECT_EQ(state.txn_safe_point, 50U);
  EXPECT_EQ(state.safe_point, 50U);

  run(state, SetServiceSafePoint{{"late", 49, 900}, 199});
  run(state, RaiseTxnSafePoint{90, 200});
  EXPECT_EQ(state.txn_safe_point, 70U)
      << "one service safe point has expired, and the other was not moved below txn_safe_point";
  run(state, SetServiceSafePoint{{"late", 0, 0}, 200});
  run(state, RaiseTxnSafePoint{90, 200});
  run(state, RaiseTxnSafePoint{80, 200});
  EXPECT_EQ(state.txn_safe_point, 90U);

  for (std::size_t count = 0; count <= kMaxServiceSafePoints; ++count) {
    run(state, SetServiceSafePoint{{std::to_string(count), 90, 900}, 200});
  }
  run(state, SetServiceSafePoint{{"0", 95, 950}, 200});
  EXPECT_EQ(state.service_safe_points.size(), kMaxServiceSafePoints);
  EXPECT_EQ(state.service_safe_points.back().at, 95U) << "a full table still renews";
}

TEST(TransactionState, AnotherNodeWithTheSameIncarnationAndTimeGetsItsOwnWindow) {
  TransactionState state;
  run(state, ReserveWindow{NodeId(1), Incarnation(1), 5000, 1000});
  run(state, ReserveWindow{NodeId(2), Incarnation(1), 5000, 1000});
  EXPECT_EQ(state.timestamp_window, (TimestampWindow{NodeId(2), Incarnation(1), 6000, 7000, 6000}));
}

TEST(TransactionState, AServiceSafePointEndsAtItsExpiry) {
  TransactionState state;
  run(state, SetServiceSafePoint{{"backup", 50, 200}, 100});
  EXPECT_NE(state.min_service_safe_point(199), nullptr);
  EXPECT_EQ(state.min_service_safe_point(200), nullptr);
  run(state, SetServiceSafePoint{{"backup", 50, 150}, 150});
  EXPECT_TRUE(state.service_safe_points.empty());
}

TEST(TransactionState, OnlyAHigherRequestedSafePointCounts) {
  TransactionState state;
  for (const RequestSafePoint request : {RequestSafePoint{50, 100}, {50, 200}, {49, 300}}) {
    run(state, request);
    EXPECT_EQ(state.wanted, 50U);
    EXPECT_EQ(state.wanted_ms, 100U);
  }
}

}  // namespace
}  // namespace quorate::ranges
