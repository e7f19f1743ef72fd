#pragma once
// Plans leadership transfers: away from draining nodes, to balance leader counts, and to balance load as long as the
// counts stay even.

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

/// Plans leadership transfers away from draining nodes, and to voters of a higher NodeView::leader_rank. These are
/// quick, so they finish long before the replicas have moved.
void drain_leaders(ProjectedCluster& layout);

void balance_leaders(ProjectedCluster& layout);

}  // namespace quorate::ranges::placement
