#pragma once
// Where the safe point should go: by a client's wish, by the retention, and by the holds.
//
// The retention applies unless a client has raised the safe point lately. It stops at the end of the last window of
// timestamps, so an idle cluster writes nothing.
// A pure function.

#include <cstdint>

#include "ranges/range_table/transaction_state.h"
#include "ranges/transactions/options.h"

namespace quorate::ranges {

struct SafePointPlan {
  mvcc::Timestamp target = 0;    ///< where it would go without holds
  const ServiceSafePoint* service_safe_point = nullptr;  ///< the hold that is below `wish`, if any
  mvcc::Timestamp txn_safe_point = 0;   ///< the fence should be raised to this now; 0: it stays
  bool is_left_to_client = false;
};

[[nodiscard]] SafePointPlan plan_safe_point(const TransactionState& state, const TransactionOptions& options,
                                            std::uint64_t time_ms);
/// TransactionOptions::safe_point_step, or its default.
[[nodiscard]] Duration safe_point_step_of(const TransactionOptions& options);

}  // namespace quorate::ranges
