#pragma once
// The metrics of a node's ranges. None has a label for the range, so their number does not grow with the ranges.

#include "ranges/admin/census.h"
#include "server/metrics/metrics.h"

namespace quorate::server {

void add_range_metrics(Metrics& metrics, const ranges::KeySpace& space, const ranges::Census& census, NodeId self);

}  // namespace quorate::server
