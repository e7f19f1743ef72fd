#pragma once
// Quorums and joint quorums: the result of a vote, and the highest index that a quorum has reached. A quorum is a
// majority, unless the voters have weights (weights.h).
//
// Invariants: 1. any two quorums of the same Voters have a voter in common.
//             2. during a joint change a decision needs a quorum of each half, never of their union (thesis 4.3).
//             3. nodes that are not voters never count.
// Pure arithmetic on any thread; allocates nothing.

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/ids.h"
#include "consensus/quorum/outcome.h"
#include "consensus/quorum/weights.h"

namespace quorate::quorum {

/// The size of a majority of `voters`. For zero voters it is one, so that an empty group never decides.
[[nodiscard]] constexpr std::size_t majority_of(std::size_t voters) { return voters / 2 + 1; }

/// The voters. `outgoing` is empty unless the group is in joint consensus.
struct Voters {
  std::span<const NodeId> incoming;
  std::span<const NodeId> outgoing;
  std::span<const VoterWeight> weights{};  ///< the weights of old and new voters; empty: majorities decide

  /// True during joint consensus, when a decision needs a quorum of both the old and the new voters.
  [[nodiscard]] bool is_joint() const { return !outgoing.empty(); }
};

/// The outcome among one set of voters (old or new). `vote_of(NodeId)` gives each voter's Vote.
template <class VoteOf>
[[nodiscard]] Outcome outcome_of_half(std::span<const NodeId> voters, std::span<const VoterWeight> weights,
                                      const VoteOf& vote_of) {
  if (!weights.empty()) {
    return outcome_by_weight(voters, weights, vote_of);
  }
  std::size_t granted = 0;
  std::size_t missing = 0;
  for (const NodeId voter : voters) {
    const Vote vote = vote_of(voter);
    granted += vote == Vote::granted ? 1U : 0U;
    missing += vote == Vote::none ? 1U : 0U;
  }
  const std::size_t needed = majority_of(voters.size());
  if (granted >= needed) {
    return Outcome::won;
  }
  return granted + missing >= needed ? Outcome::pending : Outcome::lost;
}

/// The outcome among the old and the new voters: won if both sets are won, lost if either is lost.
template <class VoteOf>
[[nodiscard]] Outcome outcome_of(const Voters& voters, const VoteOf& vote_of) {
  const Outcome incoming = outcome_of_half(voters.incoming, voters.weights, vote_of);
  if (!voters.is_joint()) {
    return incoming;
  }
  const Outcome outgoing = outcome_of_half(voters.outgoing, voters.weights, vote_of);
  if (incoming == Outcome::lost || outgoing == Outcome::lost) {
    return Outcome::lost;
  }
  return incoming == Outcome::won && outgoing == Outcome::won ? Outcome::won : Outcome::pending;
}

/// True if the voters for which `is_there(NodeId)` holds are a quorum.
template <class Condition>
[[nodiscard]] bool has_quorum(const Voters& voters, const Condition& is_there) {
  const auto vote_of = [&is_there](NodeId node) { return is_there(node) ? Vote::granted : Vote::none; };
  return outcome_of(voters, vote_of) == Outcome::won;
}

/// The highest value that at least `needed` of `voters` have reached. `value_of(NodeId)` gives a voter's value, Value{}
/// if none.
template <class Value, class ValueOf>
[[nodiscard]] Value reached_by_count(std::span<const NodeId> voters, const ValueOf& value_of, std::size_t needed) {
  Value best{};
  for (const NodeId candidate : voters) {
    const Value value = value_of(candidate);
    if (value <= best) {
      continue;
    }
    std::size_t reached = 0;
    for (const NodeId voter : voters) {
      reached += value_of(voter) >= value ? 1U : 0U;
    }
    if (reached >= needed) {
      best = value;
    }
  }
  return best;
}

/// The highest value that a quorum of both the old and the new voters has reached. For log indexes, this is the highest
/// index that may be committed.
template <class Value, class ValueOf>
[[nodiscard]] Value reached_by_quorum(const Voters& voters, const ValueOf& value_of) {
  const auto reached_in = [&](std::span<const NodeId> half) {
    return voters.weights.empty() ? reached_by_count<Value>(half, value_of, majority_of(half.size()))
                                  : reached_by_weight<Value>(half, voters.weights, value_of);
  };
  const Value incoming = reached_in(voters.incoming);
  if (!voters.is_joint()) {
    return incoming;
  }
  const Value outgoing = reached_in(voters.outgoing);
  return incoming < outgoing ? incoming : outgoing;
}

}  // namespace quorate::quorum
