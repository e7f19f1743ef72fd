// Decides whether a node may leave the cluster now. See needs() in placement.h.

#include <algorithm>
#include <utility>

#include "base/quoting.h"
#include "ranges/placement/placement.h"
#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges {
namespace placement {
namespace {

/// True if `range` may lose its quorum without `node`. The range table does not distinguish old voters from new ones,
/// so a range in a joint configuration is assumed to depend on every voter.
bool depends_on(const Range& range, const Node& node) {
  const Descriptor& descriptor = range.descriptor();
  if (!range.has_voter(node)) {
    // The descriptor may be behind: an uncommitted joint change may already have promoted this learner to a voter.
    return descriptor.has_member(node.view->id) && !node.is_dead();
  }
  // Do this check even if `node` is down: it may just be restarting, and the range would then need it for a majority.
  const std::size_t others_up = range.copies_up - (node.is_up() && !range.view->is_pending(node.view->id) ? 1 : 0);
  return descriptor.is_joint || others_up < majority_of(descriptor.voters.size());
}

/// True if the range may lose its quorum without `node`, once it has the voters that its leader has announced.
bool will_depend_on(const RangeView& range, std::span<const NodeView> nodes, NodeId node) {
  const auto remains = [&](NodeId voter) {
    const auto found = std::ranges::find(nodes, voter, &NodeView::id);
    return voter != node && found != nodes.end() && found->health == NodeView::Health::up && !range.is_pending(voter);
  };
  return std::ranges::count(range.next_voters, node) != 0 &&
         std::cmp_less(std::ranges::count_if(range.next_voters, remains), majority_of(range.next_voters.size()));
}

/// Returns a reason why the range may depend on `node` although its descriptor does not show it, or nullopt.
std::optional<std::string> doubt_about(const Range& range, const Node& node) {
  // The descriptor can mislead in two ways: a leaderless range's log may list members that the range table does not
  // know, and a newly split range may so far exist on only one node.
  if (range.view->leader.is_none()) {
    return "range " + std::to_string(range.descriptor().id.value()) + " has no leader, and may need " + node.name() +
           "; try again, or see `quorate doctor`";
  }
  for (const Node* const other : range.voters) {
    const bool awaits_copy = other != &node && other->is_up() && other->view->has_uninitialized_replicas;
    if (awaits_copy && range.has_voter(node) && !node.is_dead()) {
      return other->name() + " waits for the copy of a range, which only " + node.name() +
             " may have; try again, or move its replicas first: quorate range drain " + shell_word(node.name());
    }
  }
  return std::nullopt;
}

}  // namespace
}  // namespace placement

std::optional<std::string> needs(std::span<const NodeView> nodes, std::span<const RangeView> ranges, NodeId node) {
  if (node.is_none() && !ranges.empty()) {
    return "members with ranges must leave one at a time";
  }
  const PlacementOptions options;
  placement::ProjectedCluster layout(nodes, ranges, {}, options);
  const placement::Node* const leaving = layout.find(node);
  if (leaving == nullptr) {
    return std::nullopt;
  }
  // No operator waits for such a node to be drained, and its pod stops right after its removal.
  if (leaving->view->is_unlisted && leaving->is_up() && leaving->replicas > 0) {
    return leaving->name() + " is still being drained";
  }
  const auto has_gap = [](const RangeView& left, const RangeView& right) {
    return !left.descriptor->end.empty() && left.descriptor->end < right.descriptor->start;
  };
  const bool lacks_child = !ranges.empty() && (std::ranges::adjacent_find(ranges, has_gap) != ranges.end() ||
                                               !ranges.back().descriptor->end.empty());
  if (lacks_child && std::ranges::find(nodes, node, &NodeView::id)->health != NodeView::Health::dead) {
    return "a range has just split, and its child may need " + leaving->name() + "; try again";
  }
  const auto depends = [leaving](const placement::Range& range) { return placement::depends_on(range, *leaving); };
  const auto first = std::ranges::find_if(layout.ranges(), depends);
  if (first == layout.ranges().end()) {
    for (const placement::Range& range : layout.ranges()) {
      if (std::optional<std::string> doubt = placement::doubt_about(range, *leaving)) {
        return doubt;
      }
      if (range.view->is_stale || placement::will_depend_on(*range.view, nodes, node)) {
        return "range " + std::to_string(range.descriptor().id.value()) + " may be moving, and may then need " +
               leaving->name() + "; try again";
      }
    }
    return std::nullopt;
  }
  const auto others = std::ranges::count_if(layout.ranges(), depends) - 1;
  return "range " + std::to_string(first->descriptor().id.value()) +
         (others == 0 ? " needs " : " and " + std::to_string(others) + " more need ") + leaving->name() +
         " for a majority; start the nodes that are down, or " +
         (leaving->is_up() ? "move its replicas first: quorate range drain " + shell_word(leaving->name())
                           : "if they are permanently lost: quorate range recover");
}

}  // namespace quorate::ranges
