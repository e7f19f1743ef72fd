#pragma once
// Balances an amount (size or load) between two nodes without unbalancing their range counts. The node
// with the larger amount gives away a heavy range, and takes a light one back unless it also has more ranges.
//
// An exchange lowers the sum of the squares of the nodes' amounts, and never raises that of their counts. So it cannot
// undo the balance by count, and exchanges terminate.

#include <cstdint>
#include <functional>
#include <span>

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

/// A range that could move between the two nodes being balanced, with its size or load.
struct Offer {
  Range* range = nullptr;
  std::int64_t amount = 0;
};

struct Exchange {
  Range* given = nullptr;  ///< the range that one node gives to the other; null if no exchange is worth its cost
  Range* taken = nullptr;  ///< the range that is taken in return; null if there is none
};

/// True if a node with the load `high` should give some of it to a node with the load `low`.
[[nodiscard]] constexpr bool is_much_colder(std::int64_t low, std::int64_t high) { return 4 * low <= 3 * high; }

/// The least load that is worth an exchange: 1 % of PlacementOptions::hot_load.
[[nodiscard]] constexpr std::int64_t min_load_shift(const PlacementOptions& options) {
  return options.hot_load / 100 + 1;
}

/// True if moving the net amount `shift` narrows `gap`, and does not just reverse the imbalance.
[[nodiscard]] constexpr bool narrows(std::int64_t gap, std::int64_t shift) { return 4 * shift <= 3 * gap; }

/// Chooses the exchange of ranges between two nodes that best narrows `gap`, their difference in the quantity being
/// balanced. The net amount moved must be at least `min_shift`, which must be positive. If `is_allowed` is set, it must
/// accept the exchange.
[[nodiscard]] Exchange choose_exchange(std::span<const Offer> to_give, std::span<const Offer> to_take, bool must_take,
                                       std::int64_t gap, std::int64_t min_shift,
                                       const std::function<bool(const Exchange&)>& is_allowed = {});

}  // namespace quorate::ranges::placement
