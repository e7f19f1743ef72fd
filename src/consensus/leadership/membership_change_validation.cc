#include "consensus/leadership/membership_change_validation.h"

#include <algorithm>
#include <iterator>

#include "consensus/contract/membership_codec.h"

namespace quorate::consensus {
namespace {

bool is_sorted_set(const std::vector<NodeId>& nodes) {
  return nodes.size() <= kMaxMembers &&
         std::ranges::adjacent_find(nodes, std::ranges::greater_equal()) == nodes.end() &&
         (nodes.empty() || !nodes.front().is_none());
}

}  // namespace

bool is_valid_target(const Membership& target) {
  std::vector<NodeId> both;
  std::ranges::set_intersection(target.voters, target.learners, std::back_inserter(both));
  if (target.voters.empty() || target.is_joint()) {
    return false;
  }
  return is_sorted_set(target.voters) && is_sorted_set(target.learners) && both.empty();
}

bool keeps_weights(const Membership& from, const Membership& to) {
  if (from.weights.empty() || to.weights.empty()) {
    return from.weights.empty() == to.weights.empty();
  }
  const auto is_kept = [&](NodeId node) {
    const quorum::VoterWeight* const before = quorum::find_weight(from.weights, node);
    const quorum::VoterWeight* const after = quorum::find_weight(to.weights, node);
    return before != nullptr && after != nullptr && *before == *after;
  };
  return std::ranges::is_sorted(to.weights) && std::ranges::all_of(from.voters, is_kept) &&
         std::ranges::all_of(to.voters, [&](NodeId node) { return quorum::find_weight(to.weights, node) != nullptr; });
}

std::size_t voters_changed(const Membership& from, const Membership& to) {
  std::vector<NodeId> changed;
  std::ranges::set_symmetric_difference(from.voters, to.voters, std::back_inserter(changed));
  return changed.size();
}

}  // namespace quorate::consensus
