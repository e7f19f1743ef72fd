#pragma once
// Finds the peer links that limit replication.
//
// Messages also wait for a link if the event loop at one of its ends cannot keep up. So a link is not blamed if either
// member reports a busy loop, or if it carries so much that a CPU is the likelier limit. It is not part of
// evaluation.h, because a cluster under load must still pass `quorate status`. A pure function.

#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

inline constexpr std::uint64_t kBottleneckPercent = 50;  ///< see PeerReport::saturated_percent

void evaluate_bottlenecks(const ClusterSummary& summary, std::vector<Finding>& findings);

}  // namespace quorate::health
