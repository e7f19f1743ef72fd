#pragma once
// This node's view of all nodes and all ranges: the directory, its own replicas, and the bulletins of the
// others.
//
// Leaders, sizes and load are hints in memory. Each node sends the changes of the ranges that it leads to all others. A
// receiver that misses a bulletin asks for everything again. So an idle node sends one empty bulletin per election
// timeout. Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "ranges/service/range_table_service.h"
#include "ranges/service/local_ranges.h"
#include "ranges/service/policy/node_liveness.h"

namespace quorate::ranges {

class ClusterView {
 public:
  ClusterView(Context& context, RangeTableService& range_table, const LocalRanges& ranges);

  // ---- what this node tells
  void start() { timer_.arm_no_later_than(context_.now()); }
  void set_serving(bool is_serving);
  /// Call it when a replica is added, has changed, or leaves.
  void note(const LocalRange& range);
  /// Sends `news` to all nodes, unless they have it.
  void publish(const RangeHeartbeat& range_heartbeat);
  /// Only on the directory's leader.
  void publish(std::vector<Step> steps);

  // ---- what it hears
  void on_node_heartbeat(NodeId from, const NodeHeartbeat& heartbeat);
  void on_resync_request(NodeId from);
  /// See RangeTableEvents.
  void on_entry_changed(RangeId range);

  // ---- see KeySpace
  [[nodiscard]] RangeView view_of(const Descriptor& listed) const;
  [[nodiscard]] std::optional<RangeView> locate(ByteView key) const;
  [[nodiscard]] std::vector<NodeView> nodes() const;
  /// All ranges of the directory, by key.
  [[nodiscard]] std::vector<RangeView> ranges() const;
  [[nodiscard]] const std::vector<Step>& steps() const { return steps_; }
  /// None if it is not known.
  [[nodiscard]] NodeId leader_of(RangeId range) const;
  [[nodiscard]] NodeView::Health health_of(NodeId node) const;
  /// See RangeEvents.
  [[nodiscard]] bool has_committed(RangeId range) const;
  /// The number of ranges of which this node is a voter without the data: its replica is blank, or pending.
  [[nodiscard]] std::size_t count_lacking_here() const;

 private:
  struct ReportedRange {
    NodeId leader;
    RangeHeartbeat range_heartbeat;
  };
  struct Peer {
    Incarnation incarnation;
    std::uint64_t received = 0;  ///< sequence number of its last bulletin; 0: this node lacks some
    std::uint64_t sent = 0;
    bool has_all = false;  ///< it was sent everything that this node leads
    bool has_uninitialized_replicas = false;
    NodeView::Health health = NodeView::Health::down;  ///< at the last bulletin of this node
  };

  void take(NodeId from, const RangeHeartbeat& range_heartbeat);
  void send_heartbeats(std::uint64_t);
  void send_to(NodeId node, Peer& peer);

  Context& context_;
  RangeTableService& range_table_;
  const LocalRanges& ranges_;
  NodeLiveness liveness_;
  std::map<RangeId, ReportedRange> reported_;
  std::map<NodeId, Peer> peers_;
  std::map<RangeId, RangeHeartbeat> led_;  ///< the ranges that this node leads
  std::set<RangeId> unsent_;
  std::set<RangeId> uninitialized_;         ///< among the replicas of this node
  std::set<RangeId> pending_here_;  ///< their last leaders have this node as pending
  std::vector<Step> steps_;
  bool are_steps_unsent_ = false;
  bool is_serving_ = false;
  env::Timer timer_;
};

}  // namespace quorate::ranges
