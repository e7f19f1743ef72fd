#pragma once
// Validation of a requested membership change, shared by all protocols. Pure functions.

#include <cstddef>

#include "consensus/contract/entry.h"

namespace quorate::consensus {

/// True if `target` has a voter, no node is in two lists, and it is not joint.
[[nodiscard]] bool is_valid_target(const Membership& target);

/// True if neither membership has weights. Otherwise the voters of `from` must keep their weights, and every voter of
/// `to` must have one. The reason: a joint state has one list of weights for the old and new voters.
[[nodiscard]] bool keeps_weights(const Membership& from, const Membership& to);

/// How many voters are added or removed.
[[nodiscard]] std::size_t voters_changed(const Membership& from, const Membership& to);

}  // namespace quorate::consensus
