#pragma once
// Everything that `quorate doctor` finds wrong with a running cluster: its health (cluster/health.h), and settings and
// figures that will cause trouble later. Pure: diagnosis.cc collects the facts.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "doctor/finding.h"

namespace quorate {

/// The results of extra requests to one member, beyond the member's own description.
struct MemberProbe {
  std::string metrics;         ///< the text of /metrics; empty: not known
  std::string peer_url_error;  ///< why its peer URL cannot be reached from here
  /// How long the certificate of the member's client port is still valid. None: the port uses no TLS.
  std::optional<std::chrono::seconds> certificate_validity;
};

struct ClusterObservations {
  std::vector<NodeResponse> responses;
  std::map<std::uint64_t, MemberProbe> probes;  ///< by member
  double now = 0;                               ///< Unix time in seconds
};

/// The most urgent first. `facts` must have an answer of at least one node.
[[nodiscard]] std::vector<Finding> examine_cluster(const ClusterObservations& observed);

}  // namespace quorate
