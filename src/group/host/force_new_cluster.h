#pragma once
// Makes a replica the only voter of its group, after the others were lost permanently (etcd's --force-new-cluster).
//
// The change is an entry at the end of the recovered log. A replica uses the latest membership of its log at once, so
// it elects itself and commits everything before that entry. Entries that no majority had are then committed too:
// nothing that was acknowledged and is on this disk is lost. The other members must never run again, because they could
// still form a majority without this replica. Pure functions, used at start.

#include "group/host/host.h"
#include "group/quorum_recovery.h"
#include "group/repair/damage_assessment.h"

namespace quorate::group {

/// The last membership in the log, committed or not, or else `initial`.
[[nodiscard]] consensus::Membership latest_membership(const consensus::Membership& initial,
                                                      const wal::RecoveredGroup& group);

/// Appends a membership change that makes `self` the only member. `initial` is the membership to assume if the log has
/// none. Does nothing if `self` is already the only member.
void make_sole_member(NodeId self, const consensus::Membership& initial, wal::RecoveredGroup& group, LogRepair& repair);

/// Appends the membership of a quorum recovery, if `self` is the group's source and its log is still as planned.
void force_as_source(const QuorumRecovery& recovery, NodeId self, wal::RecoveredGroup& group, LogRepair& repair);

/// Like make_sole_member(), but also records the whole log as committed, and returns its last index. A log with gaps is
/// first cut at its first gap.
[[nodiscard]] LogIndex commit_as_sole_member(const GroupConfig& config, wal::RecoveredGroup& group, LogRepair& repair);

}  // namespace quorate::group
