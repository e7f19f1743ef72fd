#pragma once
// All that the diagnosis of a running cluster needs: see cluster_diagnosis.h. The commands collect it.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "doctor/diagnosis/diagnosis.h"
#include "doctor/node_response.h"

namespace quorate::doctor {

struct Zone {
  std::set<NodeId> members;
  std::uint64_t replicas = 0;  ///< of all key spaces, like `leaders`
  std::uint64_t leaders = 0;

  [[nodiscard]] std::size_t count_up(const health::ClusterSummary& summary) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(members, [&](NodeId member) { return summary.is_up(member); }));
  }
};
/// By name. Members without --range-zone are in none.
using Zones = std::map<std::string, Zone>;

struct RangeLayout {
  Zones zones{};
  std::vector<PlacedGroups> key_spaces{};  ///< only with their replica counts and holders
};

/// The results of additional requests to one member, beyond its Describe response.
struct MemberProbe {
  std::string metrics;  ///< only those that warnings.h reads; empty if unavailable
  /// The error from connecting to the member's peer URL, or empty. Unset if the member has not responded.
  std::optional<std::string> peer_url_error;
  /// The remaining validity of the certificate on the member's client port. Unset if the port does not use TLS, or if
  /// the member reports that certificate itself.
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

}  // namespace quorate::doctor
