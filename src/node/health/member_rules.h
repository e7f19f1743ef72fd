#pragma once
// The rules about members, independent of their services: down, refused or not ready; their links, clocks and disks.
// A part of rules.h.

#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

void evaluate_members(const ClusterSummary& summary, std::vector<Finding>& findings);

}  // namespace quorate::health
