#pragma once
// Moves replicas of healthy ranges between usable nodes. The goals, in order: isolation by zone and host, even replica
// counts, even sizes. A later goal never worsens an earlier one, so the moves terminate.

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

void balance_replicas(ProjectedCluster& layout);

}  // namespace quorate::ranges::placement
