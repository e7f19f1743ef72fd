#pragma once
// Returns true if the nodes for which `says_yes` holds form a commit (phase 2) quorum of the membership. A joint
// configuration needs a quorum in both halves.
//
// This deliberately duplicates the cores' quorum logic, so that a bug there cannot hide from the check.

#include <algorithm>

#include "consensus/contract/core.h"
#include "consensus/quorum/phase_sizes.h"
#include "simulator/world/invariants/weighted_quorum.h"

namespace quorate::sim {

template <class Says>
[[nodiscard]] bool is_phase_2_quorum(const consensus::Membership& members, const quorum::PhaseSizes& sizes,
                                     const Says& says_yes) {
  const auto enough_of = [&](const std::vector<NodeId>& voters) {
    if (!members.weights.empty()) {
      return is_quorum_by_weight(voters, members, says_yes);
    }
    const auto yes = static_cast<std::size_t>(std::ranges::count_if(voters, says_yes));
    return yes >= sizes.phase_2_of(voters.size());
  };
  return enough_of(members.voters) && (members.outgoing_voters.empty() || enough_of(members.outgoing_voters));
}

}  // namespace quorate::sim
