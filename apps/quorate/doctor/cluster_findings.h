#pragma once
// The `quorate doctor` checks for a running cluster: its health (cluster/health_evaluation.h), plus settings and
// metrics that predict problems. No I/O: diagnosis.cc collects the observations.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "cluster/finding.h"

namespace quorate {

/// The results of additional requests to one member, beyond its Describe response.
struct MemberProbe {
  std::string metrics;         ///< see metrics_target(); empty if unavailable
  std::string peer_url_error;  ///< the error from connecting to the member's peer URL; empty on success
  /// The remaining validity of the certificate on the member's client port. Unset if the port does not use TLS.
  std::optional<std::chrono::seconds> certificate_validity;
};

struct ClusterObservations {
  std::vector<NodeResponse> responses;
  std::map<std::uint64_t, MemberProbe> probes;  ///< keyed by member id
};

/// The HTTP target for MemberProbe::metrics. It selects only what the checks read, because the whole text has 2 KB for
/// each peer of the member.
[[nodiscard]] std::string metrics_target(bool is_leader);

/// Returns the cluster's problems, most urgent first. `observed` must contain a response from at least one node.
[[nodiscard]] std::vector<Finding> examine_cluster(const ClusterObservations& observed);

}  // namespace quorate
