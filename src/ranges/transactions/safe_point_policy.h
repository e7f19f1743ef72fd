#pragma once
// Computes the next safe point from the clients' requests, the retention and the service safe points.
//
// The safe point trails the clock by the retention period, unless a client has raised it recently. The clock never
// moves it past the last timestamp that the oracle has reserved, so an idle cluster writes nothing.
// A pure function.

#include <cstdint>

#include "ranges/range_table/transaction_state.h"
#include "ranges/transactions/options.h"

namespace quorate::ranges {

struct SafePointPlan {
  /// Where the safe point should move if no service safe point held it back.
  mvcc::Timestamp target = 0;
  /// The lowest service safe point, if it holds back `target`; otherwise null.
  const ServiceSafePoint* service_safe_point = nullptr;
  mvcc::Timestamp txn_safe_point = 0;  ///< the new transaction safe point; 0: no change
  /// The new GC safe point, once the locks below it are resolved; 0: no change. It stays below a transaction safe point
  /// that a client has raised, because that client may still be resolving locks, and needs their outcomes.
  mvcc::Timestamp safe_point = 0;
  bool is_left_to_client = false;
};

[[nodiscard]] SafePointPlan plan_safe_point(const TransactionState& state, const TransactionOptions& options,
                                            std::uint64_t time_ms);
/// TransactionOptions::safe_point_step, or its default.
[[nodiscard]] Duration safe_point_step_of(const TransactionOptions& options);

}  // namespace quorate::ranges
