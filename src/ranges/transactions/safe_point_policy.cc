#include "ranges/transactions/safe_point_policy.h"

#include <algorithm>
#include <chrono>

#include "ranges/transactions/cluster_clock.h"

namespace quorate::ranges {

Duration safe_point_step_of(const TransactionOptions& options) {
  const Duration longest = std::chrono::minutes(10);
  if (options.safe_point_step != Duration()) {
    return options.safe_point_step;
  }
  return options.retention == Duration() ? longest : std::min(options.retention / 2, longest);
}

SafePointPlan plan_safe_point(const TransactionState& state, const TransactionOptions& options, std::uint64_t time_ms) {
  SafePointPlan plan{.target = state.wanted};
  plan.is_left_to_client = options.retention == Duration() ||
                           (state.wanted != 0 && time_ms < state.wanted_ms + whole_ms(options.client_safe_point_lasts));
  if (!plan.is_left_to_client) {
    const std::uint64_t kept_from_ms = time_ms - std::min(time_ms, whole_ms(options.retention));
    plan.target = std::max(plan.target, mvcc::timestamp_at(std::min(kept_from_ms, state.timestamp_window.end_ms)));
  }
  if (const ServiceSafePoint* lowest = state.min_service_safe_point(time_ms);
      lowest != nullptr && lowest->at < plan.target) {
    plan.service_safe_point = lowest;
  }
  const mvcc::Timestamp to = plan.service_safe_point != nullptr ? plan.service_safe_point->at : plan.target;
  const bool is_worth_a_round =
      state.wanted > state.txn_safe_point || to == mvcc::timestamp_at(state.timestamp_window.end_ms) ||
      mvcc::physical_ms_of(to) >= mvcc::physical_ms_of(state.txn_safe_point) + whole_ms(safe_point_step_of(options));
  plan.txn_safe_point = to > state.txn_safe_point && is_worth_a_round ? to : 0;
  const mvcc::Timestamp collectable = plan.target >= state.txn_safe_point ? state.txn_safe_point : state.wanted;
  plan.safe_point = collectable > state.safe_point ? collectable : 0;
  return plan;
}

}  // namespace quorate::ranges
