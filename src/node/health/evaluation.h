#pragma once
// The rules that diagnose members and their services, with the messages for operators.
//
// Invariants:
//   1. One cause gives one finding. For example, a member that the others refuse is not also reported as slow or not
//      ready.
//   2. Each finding has an impact and advice.
// Pure functions.

#include <string>
#include <vector>

#include "node/health/cluster_summary.h"
#include "node/health/finding.h"

namespace quorate::health {

/// Runs all rules and returns their findings, the most urgent first.
[[nodiscard]] std::vector<Finding> evaluate(const ClusterSummary& summary);

/// The finding for a nearly full disk. `where` names the disk's location, such as "member n1" or a path.
[[nodiscard]] Finding full_disk_finding(const std::string& where, const DiskReport& disk);

/// Whether a node can serve the clients of one service.
struct ServiceCheck {
  std::string service;
  std::string failure;  ///< why the node cannot serve the service's clients; empty if the check passes

  friend bool operator==(const ServiceCheck&, const ServiceCheck&) = default;
};
/// Returns one readiness check for each service that the node runs. Reaching a resource limit does not fail a check,
/// because the clients would move to the other members, which would then reach their limits too.
[[nodiscard]] std::vector<ServiceCheck> check_services(const NodeReport& report);

}  // namespace quorate::health
