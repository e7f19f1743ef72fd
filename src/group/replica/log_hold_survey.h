#pragma once
// Finds out how much of a replica's log its followers and backups still need (group/retention/log_retention.h).
//
// A view of the parts of a ReplicaImpl, made for one question.

#include <vector>

#include "consensus/contract/core.h"
#include "group/host_context.h"
#include "group/replica/replica_limits.h"
#include "group/replica/retained_log.h"
#include "group/snapshot/sender.h"
#include "group/state_machine/state_machine.h"

namespace quorate::group {

class LogHoldSurvey {
 public:
  LogHoldSurvey(GroupId group, NodeId self, HostContext& node, const ReplicaLimits& limits, const consensus::Core& core,
                const RetainedLog& log, const SnapshotSender& sender)
      : group_(group), self_(self), node_(node), limits_(limits), core_(core), log_(log), sender_(sender) {}

  /// The index up to which the log may be discarded.
  [[nodiscard]] LogIndex discardable(const StateMachine& state_machine, bool is_in_files) const;

 private:
  void add_follower_holds(const consensus::CoreStatus& status, std::vector<LogHold>& holds) const;
  void fit_to_files(std::uint64_t state_bytes, std::vector<LogHold>& holds, LogUsage& usage) const;
  [[nodiscard]] bool counts_as_connected(NodeId node) const;

  const GroupId group_;
  const NodeId self_;
  HostContext& node_;
  const ReplicaLimits& limits_;
  const consensus::Core& core_;
  const RetainedLog& log_;
  const SnapshotSender& sender_;
};

}  // namespace quorate::group
