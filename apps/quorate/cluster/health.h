#pragma once
// Applies the health rules (node/health/rules.h) to the answers of a cluster's nodes, for `quorate status`, `quorate
// doctor` and the page. Adds what only a client can see: endpoints that do not answer, or that belong to another
// cluster. Pure.

#include <cstdint>
#include <vector>

#include "cluster/client.h"
#include "doctor/finding.h"
#include "node/health/cluster_summary.h"

namespace quorate {

struct ClusterHealth {
  health::ClusterSummary summary;
  std::vector<Finding> findings;  ///< the most urgent first
};

/// `responses` must have at least one view.
[[nodiscard]] ClusterHealth evaluate_health(const std::vector<NodeResponse>& responses);

/// The answer of that member, or null.
[[nodiscard]] const NodeResponse* response_of(const std::vector<NodeResponse>& responses, std::uint64_t member);
/// False if the member has no client URL that another machine could use. Then a missing answer is not a problem.
[[nodiscard]] bool can_be_queried(const v1::MemberDescription& member);

}  // namespace quorate
