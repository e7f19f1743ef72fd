#pragma once
// Adds and removes the members of a playground as in a real cluster: one change at a time is requested from the leader.
// A new member gets the log first, and votes when it has caught up.
//
// Owned by the playground.

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "simulator/scenarios/cluster.h"

namespace quorate::play {

/// The leader with the highest term, because a deposed leader may still consider itself the leader. None if no node
/// leads.
[[nodiscard]] NodeId leader_of(const scenarios::Cluster& cluster);

class MemberChanges {
 public:
  /// Adds these nodes, and promotes them to voters in a single change.
  void add(std::vector<NodeId> nodes) { joining_.push_back(std::move(nodes)); }
  /// Schedules the removal of `node`. Returns false if there is no leader, or if `node` is not a member or is the last
  /// voter.
  [[nodiscard]] bool remove(const scenarios::Cluster& cluster, NodeId node);
  /// The node that the next call of advance() would add, promote or remove; none if no change can proceed now.
  [[nodiscard]] NodeId next_node(const scenarios::Cluster& cluster) const;
  /// Asks the leader for the next change. Returns a node whose removal is committed, or none.
  [[nodiscard]] NodeId advance(scenarios::Cluster& cluster);
  [[nodiscard]] bool is_removed(NodeId node) const { return removed_.contains(node); }

 private:
  struct Change {
    NodeId node;
    /// The membership to request from the leader. nullopt means that the removal of `node` is already committed.
    std::optional<consensus::Membership> target;
  };

  [[nodiscard]] std::optional<Change> next(const scenarios::Cluster& cluster) const;
  void end_joining(NodeId node);

  std::vector<std::vector<NodeId>> joining_;  ///< the sets of nodes that are being added; none is empty
  std::set<NodeId> leaving_;
  std::set<NodeId> removed_;
};

}  // namespace quorate::play
