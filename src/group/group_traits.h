#pragma once
// The needs of a group. The platform asks for these traits, and not for the product that owns the group.
//
// A service declares the traits of a group by the id that it gives it. They cannot be a part of GroupConfig: a node
// also needs them for groups that it knows only from its log or from a message, and all nodes must agree on them.
//
// Invariant: the groups that are managed by the node, or polled, have the lowest ids. A loop over them in the order of
// ids ends at the first other group.
// Values and pure functions.

#include "base/ids.h"
#include "group/range_groups.h"

namespace quorate::group {

/// The defaults suit a service with a few large groups.
struct GroupTraits {
  /// The node manages the group's members. They decide which links exist, and the node reports the group's health. The
  /// cluster's quorum sizes, a quorum recovery and --force-new-cluster apply to it. Otherwise its service does all
  /// that, and each of its members must also be in a managed group.
  bool is_managed_by_node = true;
  /// The host's timers visit the group, to move its leader, measure its memory and note its commit index. It is also
  /// told of suspected peers. Otherwise it keeps its data on disk, and the engine writer may park it.
  bool is_polled = true;
  /// The service has a storage quota. So a group that writes little may continue when space is short.
  bool has_quota = true;
  /// The group shares the log's tail and the apply time budget with all such groups of the node. It shares its write
  /// ration with those whose ids have the same upper 32 bits.
  bool shares_limits = false;
  /// Its snapshots wait for one of the node's slots (concurrency_limit.h), and have node-wide session numbers.
  bool uses_snapshot_slots = false;
  /// Its snapshots and its removal wait for a shared flush of the engine, instead of starting their own.
  bool shares_flushes = false;
  /// An idle replica keeps no buffers. Its lineage is short, and the stages of its writes are not measured.
  bool saves_memory = false;
  /// Replicas come and go at any time. A node announces that to its peers, and briefly keeps the messages for a replica
  /// that has not started.
  bool announces_replicas = false;
  /// An entry may write the first records of another group (GroupConfig::bootstrap_membership). A snapshot lacks them.
  bool bootstraps_groups = false;
};

/// For the groups from kFirstRangeGroup on. A node may have thousands of them.
inline constexpr GroupTraits kTraitsOfManyGroups{.is_managed_by_node = false,
                                                 .is_polled = false,
                                                 .has_quota = false,
                                                 .shares_limits = true,
                                                 .uses_snapshot_slots = true,
                                                 .shares_flushes = true,
                                                 .saves_memory = true,
                                                 .announces_replicas = true,
                                                 .bootstraps_groups = true};

[[nodiscard]] constexpr GroupTraits traits_of(GroupId group) {
  return is_range(group) ? kTraitsOfManyGroups : GroupTraits();
}

}  // namespace quorate::group
