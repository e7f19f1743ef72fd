#pragma once
// Ballots ("Paxos Made Simple", section 2.2: "different proposers choose their numbers from disjoint sets").
// Invariants:
//   1. A ballot contains its proposer's id and incarnation. So no two proposers use the same ballot, and a restarted
//      proposer never reuses one, although ballots are not persisted before use (P-11).
//   2. Ballots are ordered by round first, so a proposer with a lower incarnation can still choose a higher ballot.
// A value type.

#include <compare>
#include <cstdint>

#include "base/ids.h"

namespace quorate::paxos {

struct Ballot {
  static constexpr std::uint64_t kMaxRound = (1ULL << 30) - 1;  ///< keeps term() below 2^62

  std::uint64_t round = 0;  ///< 0: no ballot
  NodeId proposer;
  Incarnation incarnation;  ///< the proposer's incarnation

  [[nodiscard]] constexpr bool is_none() const { return round == 0; }
  /// A short form for display and for invariant checkers. It omits the incarnation and the high half of the proposer's
  /// id.
  [[nodiscard]] constexpr Term term() const { return Term(round << 32 | (proposer.value() & 0xFFFF'FFFF)); }

  friend constexpr auto operator<=>(const Ballot&, const Ballot&) = default;
};

}  // namespace quorate::paxos
