#pragma once
// Collects all that the diagnosis of a running cluster needs. It decides nothing: see doctor/cluster_diagnosis.h.
//
// Blocking. The bytes grow in proportion to the members, and the probes change nothing.

#include <vector>

#include "cluster/client.h"
#include "doctor/observations.h"

namespace quorate {

/// Adds the results of the probes to `responses`, which are from cluster.query_all().
[[nodiscard]] doctor::ClusterObservations observe_cluster(const ClusterClient& cluster,
                                                          std::vector<NodeResponse> responses);

}  // namespace quorate
