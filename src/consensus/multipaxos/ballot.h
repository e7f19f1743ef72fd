#pragma once
// A ballot: a round and the number of the member that proposes in it, stored as one Term. No two members ever have the
// same ballot (P-11).
//
// A member's number depends only on its node id, so it is the same in every membership and is never reused
// (docs/internals/design/replication.md#multi-paxos). A value type.

#include <compare>
#include <cstdint>

#include "base/assert.h"
#include "base/ids.h"

namespace quorate::multipaxos {

struct Ballot {
  static constexpr unsigned kMemberBits = 32;
  static constexpr std::uint64_t kMaxRound = (1ULL << 30) - 1;  ///< keeps term() below 2^62

  std::uint64_t round = 0;
  std::uint32_t member = 0;

  [[nodiscard]] constexpr Term term() const {
    QUORATE_ASSERT(round <= kMaxRound, "a ballot fits a term", round, member);
    return Term(round << kMemberBits | member);
  }
  [[nodiscard]] static constexpr Ballot of(Term term) {
    return {term.value() >> kMemberBits, static_cast<std::uint32_t>(term.value())};
  }
  friend constexpr auto operator<=>(const Ballot&, const Ballot&) = default;
};

/// The 32-bit number that identifies a member in ballots: the XOR of the two halves of its node id, so a small id is
/// unchanged. A membership change that would give two members the same number is refused.
[[nodiscard]] constexpr std::uint32_t number_of(NodeId node) {
  return static_cast<std::uint32_t>(node.value() ^ (node.value() >> 32));
}

/// The lowest ballot of `node` in a round above that of `seen`.
[[nodiscard]] constexpr Term next_ballot(Term seen, NodeId node) {
  return Ballot{Ballot::of(seen).round + 1, number_of(node)}.term();
}

}  // namespace quorate::multipaxos
