#include "ranges/directory/transaction_state.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

/// The command and the state go through their formats.
void run(TransactionState& state, const TransactionCommand& command) {
  state.execute(decode_transaction_command(encode_transaction_command(command)).value());
  state = decode_transaction_state(encode_transaction_state(state)).value();
}

TEST(TransactionState, ANewHolderBeginsAfterTheLastWindow) {
  TransactionState state;
  run(state, TakeWindow{NodeId(1), Incarnation(1), 5000, 1000});
  run(state, TakeWindow{NodeId(1), Incarnation(1), 5500, 1000});
  EXPECT_EQ(state.window, (Window{NodeId(1), Incarnation(1), 0, 6500, 5500}));
  run(state, TakeWindow{NodeId(1), Incarnation(2), 5600, 1000});
  EXPECT_EQ(state.window, (Window{NodeId(1), Incarnation(2), 6500, 7500, 6500}));
  run(state, TakeWindow{NodeId(2), Incarnation(1), 6000, 1000});
  EXPECT_EQ(state.window.holder, NodeId(1)) << "a late command of an earlier leader";
}

TEST(TransactionState, TheFenceStopsAtHoldsAndHoldsAtTheFence) {
  TransactionState state;
  run(state, SetHold{{"late", 70, 300}, 100});
  run(state, SetHold{{"early", 50, 200}, 100});
  run(state, RaiseFence{90, 199});
  run(state, RaiseSafePoint{90});
  EXPECT_EQ(state.fence, 50U);
  EXPECT_EQ(state.safe_point, 50U);

  run(state, SetHold{{"late", 49, 900}, 199});
  run(state, RaiseFence{90, 200});
  EXPECT_EQ(state.fence, 70U) << "one hold has expired, and the other was not moved below the fence";
  run(state, SetHold{{"late", 0, 0}, 200});
  run(state, RaiseFence{90, 200});
  run(state, RaiseFence{80, 200});
  EXPECT_EQ(state.fence, 90U);

  for (std::size_t count = 0; count <= kMostHolds; ++count) {
    run(state, SetHold{{std::to_string(count), 90, 900}, 200});
  }
  run(state, SetHold{{"0", 95, 950}, 200});
  EXPECT_EQ(state.holds.size(), kMostHolds);
  EXPECT_EQ(state.holds.back().at, 95U) << "a full table still renews";
}

}  // namespace
}  // namespace quorate::ranges
