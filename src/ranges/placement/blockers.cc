#include "ranges/placement/blockers.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "ranges/placement/projected_cluster.h"
#include "ranges/placement/range_swap.h"
#include "ranges/placement/replica_goals.h"

namespace quorate::ranges {
namespace placement {
namespace {

class BlockerSearch {
 public:
  using Goal = Blocker::Goal;
  using Cause = Blocker::Cause;

  /// `layout` must have a range.
  explicit BlockerSearch(ProjectedCluster& layout)
      : layout_(layout),
        goals_(layout),
        awaiting_copy_(layout.node_awaiting_copy()),
        has_surplus_(layout.nodes().size()) {
    const Range& largest = *std::ranges::max_element(layout.ranges(), {}, &Range::size_bytes);
    const auto is_impaired = [&](const Node& node) {
      return node.stays() && (!node.accepts_more() || !node.view->set_aside.empty() || !layout.has_room(node, largest));
    };
    if (!layout.options().balances || std::ranges::none_of(layout.nodes(), is_impaired)) {
      return;
    }
    for (const Node& from : layout.nodes()) {
      has_surplus_[from.index] = std::ranges::any_of(layout.nodes(), [&](const Node& to) {
        return to.stays() &&
               (goals_.counts_differ(from, to) || goals_.loads_differ(from, to) || goals_.sizes_differ(from, to));
      });
    }
  }

  [[nodiscard]] std::optional<Blocker> blocker_of(const Range& range) const {
    for (const Goal goal :
         {Goal::replication, Goal::free_space, Goal::isolation, Goal::even_counts, Goal::even_load, Goal::even_sizes}) {
      if (const std::optional<Blocker> found = may_miss(goal, range) ? blocker_of(goal, range) : std::nullopt) {
        return found;
      }
    }
    return range.view->hot_key.empty() ? std::nullopt : std::optional(Blocker{Goal::even_load, Cause::single_key});
  }

 private:
  /// A quick test that spares most ranges the search through all nodes.
  [[nodiscard]] bool may_miss(Goal goal, const Range& range) const {
    switch (goal) {
      case Goal::replication:
        return std::cmp_less(std::ranges::count_if(range.voters, &Node::stays), layout_.options().replicas);
      case Goal::free_space: return std::ranges::any_of(range.voters, has_excess);
      case Goal::isolation: return goals_.is_crowded(range);
      default:
        return std::ranges::any_of(range.voters, [this](const Node* voter) { return has_surplus_[voter->index]; });
    }
  }

  [[nodiscard]] std::optional<Blocker> blocker_of(Goal goal, const Range& range) const {
    std::optional<Blocker> found;
    for (const Node& to : layout_.nodes()) {
      for (const Node* from : to.stays() && !range.has_voter(to) ? range.voters : Nodes()) {
        if (!serves(goal, range, *from, to)) {
          continue;
        }
        const auto [cause, node] = obstacle_to(goal, range, *from, to);
        if (cause == Cause::none) {
          return std::nullopt;
        }
        found = found.value_or(Blocker{goal, cause, node == nullptr ? NodeId() : node->view->id});
      }
    }
    // A cluster that is smaller than the number of replicas is not blocked, unless a voter has to leave.
    const auto must_leave = [](const Node* voter) { return !voter->stays() && !voter->view->is_unlisted; };
    const bool needs_node =
        goal == Goal::free_space || (goal == Goal::replication && std::ranges::any_of(range.voters, must_leave));
    return !found && needs_node ? Blocker{goal, Cause::too_few_nodes} : found;
  }

  [[nodiscard]] static bool has_excess(const Node* node) { return node->is_up() && node->view->excess_bytes > 0; }

  /// True if the goal gets closer when `to` replaces `from`.
  [[nodiscard]] bool serves(Goal goal, const Range& range, const Node& from, const Node& to) const {
    const auto stays_isolated = [&] { return from.stays() && change_of_crowding(range, from, to) <= 0; };
    switch (goal) {
      case Goal::none:
      case Goal::replication: return true;
      case Goal::free_space: return has_excess(&from) && change_of_crowding(range, from, to) <= 0;
      case Goal::isolation: return change_of_crowding(range, from, to) < 0;
      case Goal::even_counts: return goals_.counts_differ(from, to) && stays_isolated();
      case Goal::even_load:
        return goals_.loads_differ(from, to) && range.sustained_load() >= min_load_shift(layout_.options()) &&
               narrows(certain_load_gap(from, to), range.sustained_load()) && stays_isolated();
      case Goal::even_sizes:
        return goals_.sizes_differ(from, to) && range.size_bytes() >= goals_.size_step() &&
               narrows(from.size_bytes - to.size_bytes, range.size_bytes()) && stays_isolated();
    }
    return false;
  }

  /// The more urgent a goal is, the fewer obstacles count.
  [[nodiscard]] std::pair<Cause, const Node*> obstacle_to(Goal goal, const Range& range, const Node& from,
                                                          const Node& to) const {
    if (!to.is_up()) {
      return {Cause::node_down, &to};
    }
    if (!to.view->takes_replicas) {
      return {to.view->is_full ? Cause::node_full : Cause::disk_slow, &to};
    }
    if (std::ranges::count(to.view->set_aside, range.descriptor().id) != 0) {
      return {Cause::set_aside, &to};
    }
    if (goal != Goal::replication && !layout_.has_room(to, range)) {
      return {Cause::node_full, &to};
    }
    if (goal == Goal::replication || goal == Goal::free_space) {
      return {Cause::none, nullptr};
    }
    if (!layout_.options().balances) {
      return {Cause::balancing_off, nullptr};
    }
    if (const auto down = std::ranges::find_if_not(range.voters, &Node::is_up); down != range.voters.end()) {
      return {Cause::node_down, *down};
    }
    if (!range.can_spare(from)) {
      return {Cause::node_lags,
              from.awaits_copy() || range.view->pending.empty() ? &from : layout_.find(range.view->pending.front())};
    }
    const Node* const lagging = to.lags ? &to : awaiting_copy_;
    return {lagging == nullptr ? Cause::none : Cause::node_lags, lagging};
  }

  ProjectedCluster& layout_;
  const ReplicaGoals goals_;
  const Node* const awaiting_copy_;
  /// By Node::index: the node has too much of something. All are false if no node could be an obstacle to balancing.
  std::vector<bool> has_surplus_;
};

}  // namespace
}  // namespace placement

std::map<RangeId, Blocker> find_blockers(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                         const PlacementOptions& options) {
  std::map<RangeId, Blocker> blockers;
  if (ranges.empty()) {
    return blockers;
  }
  placement::ProjectedCluster layout(nodes, ranges, {}, options);
  const placement::BlockerSearch search(layout);
  for (const placement::Range& range : layout.ranges()) {
    if (const std::optional<Blocker> blocker = range.is_free ? search.blocker_of(range) : std::nullopt) {
      blockers.emplace(range.descriptor().id, *blocker);
    }
  }
  return blockers;
}

}  // namespace quorate::ranges
