#pragma once
// Applies the health rules (node/health/evaluation.h) to the responses of a cluster's nodes, for `quorate status`,
// `quorate doctor` and the web UI. Adds problems that only a client can see: endpoints that are unreachable or belong
// to another cluster. Pure functions.

#include <cstdint>
#include <vector>

#include "cluster/client.h"
#include "cluster/finding.h"
#include "node/health/cluster_summary.h"

namespace quorate {

struct ClusterHealth {
  health::ClusterSummary summary;
  std::vector<Finding> findings;  ///< the most urgent first
};

/// Evaluates the cluster's health from the nodes' responses. At least one of them must contain a MembershipView.
[[nodiscard]] ClusterHealth evaluate_health(const std::vector<NodeResponse>& responses);

/// Returns the response from the member with the given id, or null if it did not respond.
[[nodiscard]] const NodeResponse* response_of(const std::vector<NodeResponse>& responses, std::uint64_t member);
/// False if the member has no client URL that another machine could use. Such a member is not expected to respond.
[[nodiscard]] bool can_be_queried(const v1::MemberDescription& member);

}  // namespace quorate
