#pragma once
// Derives a group's progress from what its members have reported. Pure.

#include <map>

#include "base/ids.h"
#include "consensus/contract/entry.h"
#include "group/conditions/node_condition.h"
#include "service/serving/serving_state.h"

namespace quorate::service {

/// Returns the facts that compare this member with the others. `peers` has the last report of each connected peer.
/// `members` is empty on a new member.
[[nodiscard]] ServingFacts compare_progress(NodeId self, LogIndex applied, const consensus::Membership& members,
                                            const std::map<NodeId, group::ReplicaProgress>& peers);

}  // namespace quorate::service
