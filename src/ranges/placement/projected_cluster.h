#pragma once
// The projected state of the cluster after all steps (replica moves, leadership transfers, merges) finish: both the
// steps in progress and those planned so far.
//
// Invariants:
//   1. A node's totals include the effect of every step.
//   2. A range gets at most one step (see `is_free`). Its own fields show the state before that step.
// An instance serves one call of plan(), and points into its arguments.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "ranges/placement/placement.h"

namespace quorate::ranges::placement {

struct Node {
  const NodeView* view = nullptr;
  std::size_t index = 0;  ///< position in ProjectedCluster::nodes()
  std::size_t zone = 0;   ///< identifies the node's zone: the index of the first node in it
  std::size_t host = 0;   ///< identifies the node's host: the index of the first node on it
  std::int64_t replicas = 0;
  std::int64_t size_bytes = 0;
  std::int64_t replica_load = 0;  ///< total sustained load of the ranges in which this node votes
  std::int64_t leaders = 0;
  std::int64_t load = 0;              ///< total load of the ranges that this node leads
  std::size_t incoming_replicas = 0;  ///< replicas that are being moved to this node
  std::uint64_t incoming_bytes = 0;
  std::int64_t outgoing_bytes = 0;
  bool lags = false;  ///< the node is a pending voter of some range

  [[nodiscard]] bool is_up() const { return view->health == NodeView::Health::up; }
  [[nodiscard]] bool is_dead() const { return view->health == NodeView::Health::dead; }
  /// True if balancing may take replicas from the node, however slow or full it is.
  [[nodiscard]] bool is_active() const { return is_up() && !view->is_draining; }
  /// True if the node may receive replicas and leaderships.
  [[nodiscard]] bool is_usable() const { return is_active() && view->takes_replicas; }
  /// True if balancing may add to the node's work. A repair is urgent, and uses a node that lags too.
  [[nodiscard]] bool accepts_more() const { return is_usable() && !lags; }
  /// True if the node may wait for the first copy of a split's child. It then needs its replica of the parent.
  [[nodiscard]] bool awaits_copy() const { return lags && view->has_uninitialized_replicas; }
  /// False if the node is dead or draining, so that its replicas must move to other nodes.
  [[nodiscard]] bool stays() const { return !is_dead() && !view->is_draining; }
  [[nodiscard]] std::string name() const;
};
using Nodes = std::span<Node* const>;

[[nodiscard]] constexpr std::size_t majority_of(std::size_t voters) { return voters / 2 + 1; }

struct Range {
  const RangeView* view = nullptr;
  Nodes voters{};          ///< excluding nodes that have left the cluster
  Node* leader = nullptr;  ///< null if the leader is unknown or not up
  std::size_t voters_up = 0;
  std::size_t copies_up = 0;  ///< voters that are up and caught up (not in RangeView::pending)
  /// True if a placement step may start: the range has a leader, a majority of its voters is up, no other step is in
  /// progress, and it is not in a joint configuration.
  bool is_free = false;

  [[nodiscard]] const Descriptor& descriptor() const { return *view->descriptor; }
  [[nodiscard]] std::int64_t size_bytes() const { return static_cast<std::int64_t>(view->size_bytes); }
  [[nodiscard]] std::int64_t sustained_load() const { return view->sustained_load; }
  /// A range that has just split off is not cold, although its sustained load is still 0.
  [[nodiscard]] std::int64_t highest_load() const { return std::max(view->load, view->sustained_load); }
  [[nodiscard]] bool has_voter(const Node& node) const;
  /// True if a placement step may start (`is_free`), and neither a membership change nor a merge has begun.
  [[nodiscard]] bool is_idle() const { return is_free && descriptor().is_steady() && !view->is_merging; }
  /// True if balancing may replace this voter. The move needs a majority of the new voters that is caught up.
  [[nodiscard]] bool can_spare(const Node& leaving) const {
    const bool is_copy = leaving.is_up() && !view->is_pending(leaving.view->id);
    return copies_up + (is_copy ? 0 : 1) >= majority_of(voters.size()) && !leaving.awaits_copy();
  }
  /// A hash of the range id that breaks ties between equally good ranges. It spreads the choices over the key space,
  /// because neighbouring ranges are often hot at the same time.
  [[nodiscard]] std::uint64_t tie_breaker() const { return descriptor().id.value() * 0x9E3779B97F4A7C15ULL; }
};

/// The step with which a search walks through candidate ranges, so that it examines at most 256 of them.
[[nodiscard]] constexpr std::size_t sample_stride(std::size_t candidates) { return 1 + candidates / 256; }

/// Scores how many zones and hosts `node` shares with `others`, excluding itself and `left_out`. A shared zone
/// outweighs any number of shared hosts.
[[nodiscard]] int locality_overlap(const Node& node, Nodes others, const Node* left_out = nullptr);

class ProjectedCluster {
 public:
  ProjectedCluster(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                   std::span<const Step> in_progress, const PlacementOptions& options);
  ProjectedCluster(const ProjectedCluster&) = delete;
  ProjectedCluster& operator=(const ProjectedCluster&) = delete;

  [[nodiscard]] const PlacementOptions& options() const { return options_; }
  [[nodiscard]] std::span<Node> nodes() { return nodes_; }
  [[nodiscard]] Nodes active() const { return active_; }
  [[nodiscard]] Nodes usable() const { return usable_; }
  /// A usable node that awaits a copy; null if there is none.
  /// Balancing pauses meanwhile, because it would take snapshot slots and bandwidth from that node.
  [[nodiscard]] const Node* node_awaiting_copy() const;
  /// All ranges, sorted by key.
  [[nodiscard]] std::span<Range> ranges() { return ranges_; }
  /// Null if the node is not in the cluster.
  [[nodiscard]] Node* find(NodeId id);
  /// False while many ranges have no known leader. The nodes' totals of sizes, leaders and load are then
  /// underestimates.
  [[nodiscard]] bool knows_leaders() const { return knows_leaders_; }

  [[nodiscard]] bool may_move() const { return moves_ < options_.moves_per_node * nodes_.size(); }
  /// True if another replica may be moved to `node` now. Moving a small range mostly waits for commits and a flush, so
  /// many such moves may run at once. Moves of large ranges are limited by bytes: they would only queue up, and the
  /// ranges could not split meanwhile.
  [[nodiscard]] bool may_receive(const Node& node) const {
    constexpr std::uint64_t kFullRanges = 6;
    return node.incoming_replicas < options_.moves_per_node &&
           node.incoming_bytes / kFullRanges < options_.range_max_bytes;
  }
  /// True if the node's disk has room for the range, even if that grows by a full range's size. A replica that
  /// is set aside takes the range's place.
  [[nodiscard]] bool has_room(const Node& node, const Range& range) const {
    const std::int64_t added = static_cast<std::int64_t>(node.incoming_bytes) + range.size_bytes();
    return 2 * added + static_cast<std::int64_t>(options_.range_max_bytes) <= node.view->room_bytes &&
           std::ranges::count(node.view->set_aside, range.descriptor().id) == 0;
  }
  [[nodiscard]] bool may_transfer() const { return transfers_ < options_.max_transfers; }
  [[nodiscard]] bool may_merge() const { return merges_ < options_.max_merges; }

  // Each of these functions adds a step to the plan. The ranges involved must have `is_free` set.
  void move(Range& range, Nodes voters, std::string reason);
  void move(Range& range, const Node& from, Node& to, std::string reason);
  void lead(Range& range, const Node& leader, std::string reason);
  void merge(Range& range, Range& source, std::string reason);

  [[nodiscard]] std::vector<Step> take_steps() { return std::move(steps_); }

 private:
  void add_nodes(std::span<const NodeView> nodes);
  void add_ranges(std::span<const RangeView> ranges);
  void count_in_progress(std::span<const Step> in_progress);
  /// Adds the effect of `step` to the totals. `source` is null unless it is a merge whose source still exists.
  void count(const Step& step, Range& range, Range* source);

  const PlacementOptions& options_;
  std::vector<Node> nodes_;
  std::vector<Node*> active_;
  std::vector<Node*> usable_;
  std::vector<Node*> voters_;  ///< the voters of all ranges, in one allocation
  std::vector<Range> ranges_;
  bool knows_leaders_ = true;
  std::size_t moves_ = 0;  ///< moves in progress or planned; `transfers_` and `merges_` count likewise
  std::size_t transfers_ = 0;
  std::size_t merges_ = 0;
  std::vector<Step> steps_;
};

}  // namespace quorate::ranges::placement
