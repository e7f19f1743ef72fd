#include "ranges/transactions/retention.h"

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
  SafePointPlan plan{.wish = state.wanted};
  plan.is_left_to_client = options.retention == Duration() ||
                           (state.wanted != 0 && time_ms < state.wanted_ms + whole_ms(options.client_safe_point_lasts));
  if (!plan.is_left_to_client) {
    const std::uint64_t kept_from_ms = time_ms - std::min(time_ms, whole_ms(options.retention));
    plan.wish = std::max(plan.wish, mvcc::timestamp_at(std::min(kept_from_ms, state.window.end_ms)));
  }
  if (const Hold* lowest = state.lowest_hold(time_ms); lowest != nullptr && lowest->at < plan.wish) {
    plan.hold = lowest;
  }
  const mvcc::Timestamp to = plan.hold != nullptr ? plan.hold->at : plan.wish;
  const bool is_worth_a_round =
      state.wanted > state.fence || to == mvcc::timestamp_at(state.window.end_ms) ||
      mvcc::physical_ms_of(to) >= mvcc::physical_ms_of(state.fence) + whole_ms(safe_point_step_of(options));
  plan.fence = to > state.fence && is_worth_a_round ? to : 0;
  return plan;
}

}  // namespace quorate::ranges
