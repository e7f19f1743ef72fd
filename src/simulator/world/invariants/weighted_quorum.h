#pragma once
// Returns true if the voters for which `says_yes` holds form a weighted quorum: more than half of the weight in more
// than half of the voter groups, as in ZooKeeper's QuorumHierarchical.
//
// This deliberately duplicates consensus/quorum/weights.h, so that a bug there cannot hide from the check.

#include <algorithm>
#include <map>
#include <vector>

#include "consensus/contract/entry.h"

namespace quorate::sim {

template <class Says>
[[nodiscard]] bool is_quorum_by_weight(const std::vector<NodeId>& voters, const consensus::Membership& membership,
                                       const Says& says_yes) {
  std::map<std::uint64_t, std::int64_t> lead;  // per voter group: the weight that says yes, minus all other weight
  for (const quorum::VoterWeight& one : membership.weights) {
    if (std::ranges::count(voters, one.node) > 0) {
      lead[one.group] += says_yes(one.node) ? std::int64_t{one.weight} : -std::int64_t{one.weight};
    }
  }
  std::size_t won = 0;
  for (const auto& [group, difference] : lead) {
    won += difference > 0 ? 1U : 0U;
  }
  return won > lead.size() - won;
}

}  // namespace quorate::sim
