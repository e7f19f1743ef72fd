#pragma once
// Ranges are the groups from 2^32 on. A node may have thousands of them, but only a few other groups. The id decides
// this, and not GroupConfig: a node must also know it for a group that it has seen only in its log or in a message.
//
// A range differs from the other groups in these ways:
//   members    Its service manages them, reports its health and recovers its quorum. Each of them is also in another
//              group. Only other groups decide which links exist, and follow the cluster's quorum sizes.
//   timers     The host's timers do not visit it, and it is not told of suspected peers. It keeps its data on disk, and
//              the engine writer may park it.
//   limits     All ranges share the log's tail and the time for applying. Ranges with the same upper 32 bits of the id
//              share a write ration. They have no storage quota.
//   snapshots  They wait for one of the node's slots (concurrency_limit.h), and have node-wide session numbers.
//              Snapshots and removals wait for a shared flush of the engine.
//   memory     An idle replica keeps no buffers. Its lineage is short, and the stages of its writes are not measured.
//   replicas   They come and go at any time. A node announces that to its peers, and briefly keeps the messages for a
//              replica that has not started. An entry may write the first records of another range, which a snapshot
//              lacks (GroupConfig::bootstrap_membership).
//
// Invariant: the other groups have the lowest ids, so a loop over them ends at the first range.

#include <cstdint>

#include "base/ids.h"

namespace quorate::group {

inline constexpr GroupId kFirstRangeGroup{std::uint64_t{1} << 32};

[[nodiscard]] constexpr bool is_range(GroupId group) { return group.value() >= kFirstRangeGroup.value(); }

}  // namespace quorate::group
