#pragma once
// Tells which members hold the cluster version (service::ServiceConfig::max_cluster_version), and finds limits that do
// not protect a rollback. Clients are not affected, so these findings are not part of evaluation.h. Pure functions.

#include <string>
#include <vector>

#include "doctor/diagnosis/health_rules.h"

namespace quorate::doctor {

struct VersionHold {
  Version limit = 0;              ///< the lowest limit that the cluster version has not passed; 0: there is none
  std::vector<NodeId> members{};  ///< the members that report this limit
};

[[nodiscard]] VersionHold find_version_hold(const ClusterSummary& summary, Version cluster_version);
/// Such as "cluster version 7 (release 0.8), held at release 0.8 by n1 and n2".
[[nodiscard]] std::string describe_cluster_version(const ClusterSummary& summary, Version cluster_version);
void evaluate_version_hold(const ClusterSummary& summary, Version cluster_version, std::vector<Finding>& findings);

}  // namespace quorate::doctor
