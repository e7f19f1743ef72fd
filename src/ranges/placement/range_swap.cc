#include "ranges/placement/range_swap.h"

#include <algorithm>
#include <cstdlib>

namespace quorate::ranges::placement {

Exchange choose_exchange(std::span<const Offer> to_give, std::span<const Offer> to_take, bool must_take,
                         std::int64_t gap, std::int64_t min_shift,
                         const std::function<bool(const Exchange&)>& is_allowed) {
  if (must_take && to_take.empty()) {
    return {};
  }
  const Offer taken = must_take ? std::ranges::min(to_take, {}, &Offer::amount) : Offer();
  Exchange best;
  std::int64_t best_gap = gap;
  for (const Offer& given : to_give) {
    // Amounts are estimates, so noise could look like a gain. So the amount given away must be at least twice the
    // amount taken in return, and the exchange must not just reverse the imbalance between the two nodes.
    const std::int64_t shift = given.amount - taken.amount;
    const bool is_worth = shift >= min_shift && shift >= taken.amount && narrows(gap, shift);
    const std::int64_t new_gap = std::abs(gap - 2 * shift);
    if (is_worth && new_gap < best_gap && (!is_allowed || is_allowed({given.range, taken.range}))) {
      best = {given.range, taken.range};
      best_gap = new_gap;
    }
  }
  return best;
}

}  // namespace quorate::ranges::placement
