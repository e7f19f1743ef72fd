#pragma once
// Decides for a leader which transfers to its followers are paced, and which cannot wait.
//
// A part of a ReplicaImpl, whose other parts it only reads.

#include <memory>
#include <vector>

#include "consensus/contract/core.h"
#include "group/host_context.h"
#include "group/replica/applier.h"
#include "group/replica/replica_limits.h"
#include "group/replica/write_throttle.h"
#include "group/transfer_pacer.h"

namespace quorate::group {

class TransferUrgency final : public TransferOwner {
 public:
  TransferUrgency(GroupId group, NodeId self, HostContext& node, const ReplicaLimits& limits,
                  const std::unique_ptr<consensus::Core>& core, const Applier& applier, const WriteThrottle& throttle)
      : group_(group), self_(self), node_(node), limits_(limits), core_(core), applier_(applier), throttle_(throttle) {}

  [[nodiscard]] bool is_catch_up(LogIndex first) const override;
  [[nodiscard]] bool is_urgent(NodeId node, LogIndex first) const override;
  [[nodiscard]] bool is_needed_for_quorum(NodeId node) const override;
  [[nodiscard]] bool has_redundancy_without(NodeId node) const override;

 private:
  /// The members that could acknowledge an entry now, except `node`.
  [[nodiscard]] std::vector<NodeId> up_to_date_members_without(NodeId node) const;

  const GroupId group_;
  const NodeId self_;
  HostContext& node_;
  const ReplicaLimits& limits_;
  const std::unique_ptr<consensus::Core>& core_;  ///< a repair replaces the core
  const Applier& applier_;
  const WriteThrottle& throttle_;
};

}  // namespace quorate::group
