#pragma once
// Finds a voter whose weight alone forms a quorum. Such a configuration must not be used. Losing that voter's disk
// could lose all data, and starting it from an old copy of its data directory would fork the history.
//
// A pure function.

#include "consensus/quorum/weights.h"

namespace quorate::quorum {

/// Returns a voter that forms a quorum alone, or none. `voters` and `weights` must be sorted.
[[nodiscard]] inline NodeId find_sole_quorum(std::span<const NodeId> voters, std::span<const VoterWeight> weights) {
  const auto decides_alone = [&](NodeId voter) {
    const auto vote_of = [voter](NodeId node) { return node == voter ? Vote::granted : Vote::rejected; };
    return outcome_by_weight(voters, weights, vote_of) == Outcome::won;
  };
  const auto found = std::ranges::find_if(voters, decides_alone);
  return found == voters.end() ? NodeId() : *found;
}

}  // namespace quorate::quorum
