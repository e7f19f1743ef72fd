#pragma once
// Health rules that detect members that are down, refused or not ready, and problems with links, clocks and disks.
// A part of evaluation.h.

#include <string>
#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

inline constexpr std::uint64_t kManyRestarts = 5;  ///< above the three restarts that a certificate rotation needs

void evaluate_members(const ClusterSummary& summary, std::vector<Finding>& findings);
/// The impact of the absence of these members.
[[nodiscard]] std::string describe_loss_of(const ClusterSummary& summary, const std::vector<NodeId>& members);

}  // namespace quorate::health
