#pragma once
// Decides when another node counts as up, down or dead. Placement replaces the replicas of a dead node.
//
// The decision is local, and based on the NodeHeartbeats that this node has received.
// Owned by the ClusterView.

#include <algorithm>
#include <map>

#include "base/ids.h"
#include "base/time.h"
#include "ranges/placement/placement.h"

namespace quorate::ranges {

class NodeLiveness {
 public:
  /// A node that has never sent a heartbeat counts as silent since `started_at`.
  NodeLiveness(Instant started_at, Duration election_timeout, Duration dead_after)
      : started_at_(started_at),
        down_after_(kElectionTimeoutsUntilDown * election_timeout),
        dead_after_(std::max(dead_after, kMinElectionTimeoutsUntilDead * election_timeout)) {}

  /// Records a heartbeat. `is_serving` is false while the sender is starting or stopping.
  void on_heartbeat(NodeId from, Instant now, bool is_serving) { last_heartbeats_[from] = {now, is_serving}; }

  [[nodiscard]] NodeView::Health health_of(NodeId node, Instant now, bool is_linked) const {
    const auto found = last_heartbeats_.find(node);
    const LastHeartbeat last = found == last_heartbeats_.end() ? LastHeartbeat{started_at_, false} : found->second;
    const Duration silence = now - last.received_at;
    if (last.is_serving && is_linked && silence < down_after_) {
      return NodeView::Health::up;
    }
    return silence < dead_after_ ? NodeView::Health::down : NodeView::Health::dead;
  }

 private:
  static constexpr int kElectionTimeoutsUntilDown = 3;
  static constexpr int kMinElectionTimeoutsUntilDead = 2;

  struct LastHeartbeat {
    Instant received_at;
    bool is_serving = false;
  };

  const Instant started_at_;
  const Duration down_after_;
  const Duration dead_after_;
  std::map<NodeId, LastHeartbeat> last_heartbeats_;
};

}  // namespace quorate::ranges
