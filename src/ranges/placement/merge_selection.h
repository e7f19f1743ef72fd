#pragma once
// Decides which ranges merge: a small, cold range merges into its left neighbour. The range's leader reports whether it
// is cold (service/leader_task_scheduler.cc).

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

void merge_small_ranges(ProjectedCluster& layout);

}  // namespace quorate::ranges::placement
