#pragma once
// Computes the next safe point from the clients' requests, the retention and the service safe points.
//
// The retention applies unless a client has raised the safe point recently. It stops at the end of the last timestamp
// window, so an idle cluster writes nothing.
// A pure function.

#include <cstdint>

#include "ranges/range_table/transaction_state.h"
#include "ranges/transactions/options.h"

namespace quorate::ranges {

struct SafePointPlan {
  mvcc::Timestamp target = 0;                            ///< the target, ignoring service safe points
  const ServiceSafePoint* service_safe_point = nullptr;  ///< the lowest one, if it holds back `target`
  mvcc::Timestamp txn_safe_point = 0;                    ///< the new transaction safe point; 0: no change
  bool is_left_to_client = false;
};

[[nodiscard]] SafePointPlan plan_safe_point(const TransactionState& state, const TransactionOptions& options,
                                            std::uint64_t time_ms);
/// TransactionOptions::safe_point_step, or its default.
[[nodiscard]] Duration safe_point_step_of(const TransactionOptions& options);

}  // namespace quorate::ranges
