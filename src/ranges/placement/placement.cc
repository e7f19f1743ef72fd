#include "ranges/placement/placement.h"

#include "ranges/placement/leader_balance.h"
#include "ranges/placement/merge_selection.h"
#include "ranges/placement/projected_cluster.h"
#include "ranges/placement/replica_balance.h"
#include "ranges/placement/replica_repair.h"

namespace quorate::ranges {

std::vector<Step> plan(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                       std::span<const Step> in_progress, const PlacementOptions& options) {
  PlacementOptions scaled = options;
  for (std::size_t* limit : {&scaled.moves_per_node, &scaled.max_transfers, &scaled.max_merges}) {
    *limit *= 1 + ranges.size() / options.ranges_per_limit;
  }
  placement::ProjectedCluster layout(nodes, ranges, in_progress, scaled);
  const bool is_repaired = placement::repair(layout);
  placement::drain_leaders(layout);
  placement::relieve_full_disks(layout);
  if (options.balances && layout.node_awaiting_copy() == nullptr) {
    placement::merge_small_ranges(layout);
    if (is_repaired) {
      placement::balance_replicas(layout);
    }
    placement::balance_leaders(layout);
  }
  return layout.take_steps();
}

}  // namespace quorate::ranges
