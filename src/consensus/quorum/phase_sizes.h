#pragma once
// The quorum size of each phase of a two-phase protocol. All members must have the same setting.
//
// Invariant: every phase-1 quorum shares a voter with every phase-2 quorum; two quorums of the same phase need not.
// fit() checks it. Howard, Malkhi, Spiegelman, "Flexible Paxos", section 3.
// A value; pure arithmetic on any thread.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "consensus/quorum/quorum.h"

namespace quorate::quorum {

struct PhaseSizes {
  std::uint32_t phase_1 = 0;  ///< number of voters that must report what they have accepted; 0: a majority
  std::uint32_t phase_2 = 0;  ///< number of voters that must accept a value; 0: a majority

  [[nodiscard]] constexpr bool are_majorities() const { return phase_1 == 0 && phase_2 == 0; }
  [[nodiscard]] constexpr std::size_t phase_1_of(std::size_t voters) const {
    return phase_1 == 0 ? majority_of(voters) : phase_1;
  }
  [[nodiscard]] constexpr std::size_t phase_2_of(std::size_t voters) const {
    return phase_2 == 0 ? majority_of(voters) : phase_2;
  }
  /// The smallest number of voters that forms a quorum in both phases.
  [[nodiscard]] constexpr std::size_t larger_of(std::size_t voters) const {
    return std::max(phase_1_of(voters), phase_2_of(voters));
  }
  /// True if the sizes are possible with this number of voters, and the quorums of the two phases always share a voter.
  [[nodiscard]] constexpr bool fit(std::size_t voters) const {
    return larger_of(voters) <= voters && phase_1_of(voters) + phase_2_of(voters) > voters;
  }
  /// Formats the two sizes, phase 1 first. Examples: "4 and 2", "a majority and 2".
  [[nodiscard]] std::string text() const;

  friend bool operator==(const PhaseSizes&, const PhaseSizes&) = default;
};

}  // namespace quorate::quorum
