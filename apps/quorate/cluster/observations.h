#pragma once
// Collects all that the diagnosis of a running cluster needs. It decides nothing: see diagnosis.h.
//
// Blocking. The bytes grow in proportion to the members, and the probes change nothing.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "cluster/zones.h"

namespace quorate {

/// The results of additional requests to one member, beyond its Describe response.
struct MemberProbe {
  std::string metrics;  ///< only those that warnings.h reads; empty if unavailable
  /// The error from connecting to the member's peer URL, or empty. Unset if the member has not responded.
  std::optional<std::string> peer_url_error;
  /// The remaining validity of the certificate on the member's client port. Unset if the port does not use TLS.
  std::optional<std::chrono::seconds> certificate_validity;
  /// The same for its peer port. That is probed only if its links fail, because the member logs the probe.
  std::optional<std::chrono::seconds> peer_certificate_validity;
};

struct ClusterObservations {
  std::vector<NodeResponse> responses{};
  std::map<std::uint64_t, MemberProbe> probes{};  ///< keyed by member id
  RangeLayout ranges{};
  std::vector<std::string> running_etcd_urls{};  ///< where the etcd that this cluster has replaced accepts connections
};

/// Adds the results of the probes to `responses`, which are from cluster.query_all().
[[nodiscard]] ClusterObservations observe_cluster(const ClusterClient& cluster, std::vector<NodeResponse> responses);

}  // namespace quorate
