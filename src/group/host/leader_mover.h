#pragma once
// Transfers the leadership of this node's groups as leader_policy.h says. Ranges are left to their planner.
//
// Invariants:
// 1. A reason must last for several ticks, unless it is the disk or a priority of 0. Each recent transfer for the
//    same reason, by any member, doubles that time. Transfers for speed back off by rule 2 instead.
// 2. After a transfer for speed, no member makes another for a minute. The wait doubles if one is needed again soon: a
//    leader that is slow from its clients' load would only pass that load on.
// 3. A leader that an operator chose stays until it is slow, cut off from members, or has trouble with its disk.
// 4. While a leader that can still work sends a long snapshot, a reason must last for minutes.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "group/conditions/condition_monitor.h"
#include "group/conditions/leader_policy.h"
#include "group/host/host.h"
#include "group/host/hosted_groups.h"

namespace quorate::group {

class LeaderMover {
 public:
  /// All arguments outlive this object.
  LeaderMover(const HostConfig& config, HostContext& node, const HostedGroups& groups, ConditionMonitor& conditions,
              HostEvents& events)
      : config_(config), node_(node), groups_(groups), conditions_(conditions), events_(events) {}

  /// Call it once per election timeout, after ConditionMonitor::tick().
  void tick();
  /// Called when an operator has asked this node to make `node` the leader.
  void on_leader_chosen(GroupId group, NodeId node);

 private:
  /// A group that this node leads.
  struct Led {
    Term term;
    LogIndex commit{};     ///< at the last tick
    int reason_ticks = 0;  ///< for how many ticks in a row another voter has been better
    MoveReason reason{};
    std::uint32_t penalty = 0;  ///< when the reason began, so that groups which move together count once
    NodeId transferred_to{};    ///< the target of the last transfer, which has not succeeded so far
    std::uint64_t transferred_at = 0;
    bool is_chosen = false;
  };

  /// False if all nodes are alike, so that no group needs a look.
  [[nodiscard]] bool has_differences(const peer::Gossip& own) const;
  [[nodiscard]] bool is_chosen_here(GroupId group) const;
  void consider(GroupId group, ReplicaImpl& replica, const peer::Gossip& own);
  /// Returns nullopt if the node's condition is unknown, or it reaches no quorum.
  [[nodiscard]] std::optional<Candidate> candidate_of(NodeId node, const consensus::Membership& members,
                                                      const peer::Gossip& own) const;
  [[nodiscard]] bool must_wait(const LeaderMove& move, const Led& led) const;
  [[nodiscard]] bool awaits_snapshot(const ReplicaImpl& replica, const Led& led) const;
  void begin_pause();
  void publish();

  const HostConfig& config_;
  HostContext& node_;
  const HostedGroups& groups_;
  ConditionMonitor& conditions_;
  HostEvents& events_;
  std::uint64_t now_ = 0;  ///< in ticks, like all times here
  std::map<GroupId, Led> led_;
  std::map<NodeId, std::uint64_t> avoided_until_;  ///< the nodes to which a transfer has failed
  std::map<GroupId, std::pair<NodeId, std::uint64_t>>
      chosen_;  ///< the operators' choices, and until when they are published
  std::uint64_t pause_began_ = 0;
  std::uint32_t pause_ticks_ = 0;
};

}  // namespace quorate::group
