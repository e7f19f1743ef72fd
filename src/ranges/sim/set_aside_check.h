#pragma once
// Checks RG-12: ordinary moves and merges yield proof. While no disk was rolled back, a node sets a replica aside only
// for a reason that docs/internals/design/recovery.md#set-aside-without-a-loss lists.
// Owned by the range observer.

#include <map>
#include <set>
#include <string_view>

#include "ranges/sim/checker.h"
#include "ranges/sim/key_space_service.h"
#include "simulator/world/log_tracker.h"

namespace quorate::ranges::simulated {

class SetAsideCheck final : public sim::CoreObserver {
 public:
  SetAsideCheck(Cluster& cluster, const sim::LogTracker& logs) : cluster_(cluster), logs_(logs) {}

  void on_command_applied(const Server& server, const AppliedCommand& applied);
  void on_process_ended(const Server& server) { split_off_.erase(server.id()); }
  void on_set_aside(const Server& server, RangeId range);

  void on_core_effect(const sim::ReplicaId& replica, const consensus::Effect& effect,
                      const consensus::Core& core) override;

 private:
  /// The trace point of the guide's reason; empty if none applies.
  [[nodiscard]] std::string_view reason_for(const Server& server, RangeId range);

  Cluster& cluster_;
  const sim::LogTracker& logs_;
  std::map<GroupId, std::map<LogIndex, Term>> committed_;
  std::map<NodeId, std::set<RangeId>> split_off_;  ///< the ranges whose split the node's current process has applied
  std::set<sim::ReplicaId> from_snapshot_;         ///< have ever installed a snapshot
};

}  // namespace quorate::ranges::simulated
