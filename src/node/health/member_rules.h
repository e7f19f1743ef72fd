#pragma once
// The rules about members, whatever services they run: down, refused or not ready; their links, clocks and disks.
// A part of rules.h.

#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

void evaluate_members(const ClusterSummary& summary, std::vector<Finding>& findings);

}  // namespace quorate::health
