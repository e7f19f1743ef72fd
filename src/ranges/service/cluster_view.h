#pragma once
// This node's view of all nodes and all ranges: the range table, its own replicas, and the heartbeats of the other
// nodes.
//
// Leaders, sizes and load are in-memory hints. Each node sends the changes of the ranges that it leads to all others. A
// receiver that misses a heartbeat requests a resync. An idle node therefore sends only one empty heartbeat per
// election timeout.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "ranges/service/local/local_ranges.h"
#include "ranges/service/policy/node_liveness.h"
#include "ranges/service/range_table_service.h"

namespace quorate::ranges {

class ClusterView {
 public:
  ClusterView(Context& context, RangeTableService& range_table, const LocalRanges& ranges);

  // ---- sending
  void start() { timer_.arm_no_later_than(context_.now()); }
  void set_serving(bool is_serving);
  /// Tracks which local replicas are uninitialized. Call it when a replica is added, changes, or is removed.
  void note(const LocalRange& range);
  /// Sends `range_heartbeat` to all nodes, unless it is unchanged.
  void publish(const RangeHeartbeat& range_heartbeat);
  /// Sends the steps in progress to all nodes. Call it only on the range table's leader.
  void publish(std::vector<Step> steps);

  /// The sequence number of a heartbeat with which `node` knows all that was published about `range`; nullopt if no
  /// such heartbeat has been sent yet.
  [[nodiscard]] std::optional<std::uint64_t> heartbeat_about(RangeId range, NodeId node) const;

  // ---- receiving
  void on_node_heartbeat(NodeId from, const NodeHeartbeat& heartbeat);
  void on_resync_request(NodeId from);
  /// Forgets the leaderships of a node with another history, and asks the others for the reports that they displaced.
  void on_diverged(NodeId node);
  /// Called when the range's entry in the range table has changed or was removed.
  void on_entry_changed(RangeId range);

  // ---- see KeySpace
  [[nodiscard]] RangeView view_of(const Descriptor& listed) const;
  [[nodiscard]] std::optional<RangeView> locate(ByteView key) const;
  [[nodiscard]] std::vector<NodeView> nodes() const;
  /// All ranges of the range table, by key.
  [[nodiscard]] std::vector<RangeView> ranges() const;
  /// Like ranges(), but also sets RangeView::is_stale. For the leader of the membership group.
  [[nodiscard]] std::vector<RangeView> ranges_for_removal() const;
  /// See NodeView::set_aside.
  [[nodiscard]] std::vector<RangeId> set_aside_on(NodeId node) const;
  [[nodiscard]] const std::vector<Step>& steps() const { return steps_; }
  /// The range's leader; none if unknown.
  [[nodiscard]] NodeId leader_of(RangeId range) const;
  [[nodiscard]] NodeView::Health health_of(NodeId node) const;
  /// True if a leader of the range has reported a committed entry after the range's creation.
  [[nodiscard]] bool has_committed(RangeId range) const;
  /// True if this view includes the heartbeat with that sequence number, and all earlier ones.
  [[nodiscard]] bool has_received(NodeId from, Incarnation incarnation, std::uint64_t heartbeat) const;
  /// Whether the process of `node` has been running since an earlier incarnation of this node served. Its disk has then
  /// not been rolled back since. Returns nullopt until it has sent a heartbeat.
  [[nodiscard]] std::optional<bool> has_outlived_this_node(NodeId node) const;
  /// The number of ranges in which this node is a voter but lacks the data: its replica is uninitialized, or the leader
  /// reports it as lagging (policy/pending_voters.h).
  [[nodiscard]] std::size_t count_lacking_here() const;

 private:
  struct ReportedRange {
    NodeId leader;
    RangeHeartbeat range_heartbeat;
  };
  struct Peer {
    Incarnation incarnation;
    std::uint64_t received = 0;  ///< sequence number of the peer's last heartbeat; 0 if a resync is needed
    std::uint64_t sent = 0;
    bool has_all = false;  ///< the peer has been sent the full list of ranges that this node leads
    bool has_uninitialized_replicas = false;
    NodeView::Health health = NodeView::Health::down;  ///< last computed health, to detect changes
    Term membership_term;                              ///< in its last heartbeat
    Incarnation first_seen_here;                       ///< NodeHeartbeat::first_seen, for the peer
    Incarnation first_seen_there;                      ///< NodeHeartbeat::first_seen, from the peer
    std::vector<RangeId> set_aside;
  };

  /// Fills in what the node's condition says about leaders, replicas and space.
  void add_condition(NodeView& view) const;
  /// Counts a change if any node's condition has changed in a way that matters for placement.
  void note_conditions();
  [[nodiscard]] bool is_sound() const { return context_.node.host().history().provers.empty(); }
  [[nodiscard]] Term membership_term() const { return context_.node.member_sync().members().status().term; }
  /// Returns true if `node` had reported that it leads a range.
  bool forget_leaderships_of(NodeId node);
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
  std::set<RangeId> uninitialized_;  ///< this node's uninitialized replicas
  std::set<RangeId> pending_here_;   ///< ranges whose leader last reported this node's replica as not caught up
  std::vector<Step> steps_;
  bool are_steps_unsent_ = false;
  bool is_serving_ = false;
  std::uint64_t conditions_hash_ = 0;
  env::Timer timer_;
};

}  // namespace quorate::ranges
