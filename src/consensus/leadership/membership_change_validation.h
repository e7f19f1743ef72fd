#pragma once
// Validation of a requested membership change, shared by all protocols. Pure functions.

#include <cstddef>

#include "consensus/contract/entry.h"

namespace quorate::consensus {

/// True if `target` has a voter, is not a joint configuration, and has no node in two of its lists.
[[nodiscard]] bool is_valid_target(const Membership& target);

/// Checks the weights of a membership change. True if neither membership has weights, or if the voters of `from` keep
/// their weights and every voter of `to` has a weight. This is required because a joint configuration has a single list
/// of weights for the old and new voters.
[[nodiscard]] bool keeps_weights(const Membership& from, const Membership& to);

/// How many voters are added or removed.
[[nodiscard]] std::size_t voters_changed(const Membership& from, const Membership& to);

}  // namespace quorate::consensus
