#pragma once
// Moves replicas from active nodes to nodes that accept more. The goals, in order: isolation by zone and host, even
// replica counts, no overloaded node, even sizes. A later goal never worsens an earlier one, so the moves terminate
// (docs/internals/design/ranges.md#placement).

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

void balance_replicas(ProjectedCluster& layout);

/// Moves replicas off the nodes that have NodeView::excess_bytes, to nodes with room. Never puts two replicas into one
/// zone or on one host for that.
void relieve_full_disks(ProjectedCluster& layout);

}  // namespace quorate::ranges::placement
