#include "ranges/placement/membership_group_voters.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges {
namespace {

/// The count is odd: two voters are less available than one.
std::size_t voter_count_for(std::size_t usable) {
  if (usable >= 5) {
    return 5U;
  }
  if (usable >= 3) {
    return 3U;
  }
  return 1U;
}

}  // namespace

std::optional<VoteChange> plan_vote(std::span<const NodeView> nodes, std::span<const NodeId> voters) {
  using placement::locality_overlap;
  using placement::Node;
  const PlacementOptions options;
  placement::ProjectedCluster layout(nodes, {}, {}, options);
  std::vector<Node*> staying;
  std::vector<Node*> leaving;
  std::vector<Node*> learners;
  for (Node& node : layout.nodes()) {
    if (std::ranges::binary_search(voters, node.view->id)) {
      const bool is_only_cut_off = node.view->is_up_for_others && !node.view->is_draining;
      (node.stays() || is_only_cut_off ? staying : leaving).push_back(&node);
    } else if (node.is_usable()) {
      learners.push_back(&node);
    }
  }
  if (learners.empty()) {
    return std::nullopt;
  }
  const auto farthest_learner = [&](const Node* left_out) {
    return std::ranges::min(learners, {}, [&](const Node* node) { return locality_overlap(*node, staying, left_out); });
  };
  if (!leaving.empty()) {
    const Node& from = *std::ranges::min(leaving, {}, &Node::is_up);
    return VoteChange{farthest_learner(nullptr)->view->id, from.view->id,
                      from.name() + (from.is_dead() ? " is dead" : " is draining")};
  }
  if (!std::ranges::all_of(staying, &Node::is_up)) {
    return std::nullopt;  // the remaining changes are not urgent, so wait until all voters are up
  }
  const std::size_t usable = layout.usable().size();
  if (voters.size() < voter_count_for(usable)) {
    return VoteChange{farthest_learner(nullptr)->view->id, NodeId(),
                      "the cluster has " + std::to_string(usable) + " nodes"};
  }
  for (const Node* from : staying) {
    if (const Node* const to = farthest_learner(from);
        locality_overlap(*to, staying, from) < locality_overlap(*from, staying)) {
      return VoteChange{to->view->id, from->view->id, from->name() + " shares a zone or a host with another voter"};
    }
  }
  return std::nullopt;
}

}  // namespace quorate::ranges
