#pragma once
// ZooKeeper's hierarchical quorums. Each voter has a weight, and belongs to one of several groups. A set of voters is a
// quorum if it has more than half of the weight in more than half of the groups.
//
// Invariants: 1. any two quorums share a voter: there is a group in which both hold more than half of the weight.
//             2. only voters with a weight count. A group without such voters does not count.
// These groups have nothing to do with consensus groups (GroupId). Pure arithmetic on any thread; allocates nothing.

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/ids.h"
#include "consensus/quorum/outcome.h"

namespace quorate::quorum {

/// The group and the weight of one voter. Lists of VoterWeight are sorted.
struct VoterWeight {
  std::uint64_t group = 0;
  NodeId node;
  std::uint32_t weight = 0;  ///< never 0

  friend auto operator<=>(const VoterWeight&, const VoterWeight&) = default;
};

/// Returns the entry of `node` in `weights`, or null if it has none.
[[nodiscard]] inline const VoterWeight* find_weight(std::span<const VoterWeight> weights, NodeId node) {
  const auto found = std::ranges::find(weights, node, &VoterWeight::node);
  return found == weights.end() ? nullptr : &*found;
}

/// The outcome among `voters`, which are sorted. `vote_of(NodeId)` gives each voter's Vote.
template <class VoteOf>
[[nodiscard]] Outcome outcome_by_weight(std::span<const NodeId> voters, std::span<const VoterWeight> weights,
                                        const VoteOf& vote_of) {
  std::size_t groups = 0;
  std::size_t won = 0;
  std::size_t lost = 0;
  for (auto at = weights.begin(); at != weights.end();) {
    const std::uint64_t group = at->group;
    std::uint64_t all = 0;
    std::uint64_t granted = 0;
    std::uint64_t rejected = 0;
    for (; at != weights.end() && at->group == group; ++at) {
      if (!std::ranges::binary_search(voters, at->node)) {
        continue;
      }
      const Vote vote = vote_of(at->node);
      all += at->weight;
      granted += vote == Vote::granted ? at->weight : 0;
      rejected += vote == Vote::rejected ? at->weight : 0;
    }
    groups += all > 0 ? 1U : 0U;
    won += 2 * granted > all ? 1U : 0U;
    lost += all > 0 && 2 * rejected >= all ? 1U : 0U;
  }
  if (2 * won > groups) {
    return Outcome::won;
  }
  return 2 * (groups - lost) > groups ? Outcome::pending : Outcome::lost;
}

/// The highest value that a quorum has reached. `value_of(NodeId)` gives a voter's value, Value{} if none.
template <class Value, class ValueOf>
[[nodiscard]] Value reached_by_weight(std::span<const NodeId> voters, std::span<const VoterWeight> weights,
                                      const ValueOf& value_of) {
  Value best{};
  for (const NodeId candidate : voters) {
    const Value value = value_of(candidate);
    const auto has_reached = [&](NodeId node) { return value_of(node) >= value ? Vote::granted : Vote::rejected; };
    if (value > best && outcome_by_weight(voters, weights, has_reached) == Outcome::won) {
      best = value;
    }
  }
  return best;
}

}  // namespace quorate::quorum
