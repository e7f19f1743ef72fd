#pragma once
// Summarizes the responses of a cluster's nodes: one line per member and per service, and all problems. No I/O.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/health_evaluation.h"
#include "cluster/service_protocols.h"
#include "cluster/zones.h"

namespace quorate {

/// A member in the output of `quorate status`.
struct MemberStatus {
  const v1::MemberDescription* member = nullptr;
  const NodeResponse* response = nullptr;  ///< null if the member did not respond
  std::string state;                       ///< "leader", "follower", "learner", "not ready", "refused", "down", ...
};

struct ClusterStatus {
  const MembershipView* view = nullptr;           ///< null if no node responded
  std::optional<health::ClusterSummary> summary;  ///< set if `view` is set
  std::vector<MemberStatus> members;
  Zones zones;
  ServiceProtocols protocols;         ///< set by the caller of summarize_cluster()
  std::vector<std::string> problems;  ///< empty if the cluster is healthy
  std::string standby;                ///< the lag and the last comparison; empty unless the cluster is a standby
};

/// Formats a size for display, such as "12 B" or "1.5 MiB".
[[nodiscard]] std::string size_text(std::uint64_t bytes);

/// Combines the nodes' responses into one status. The result holds pointers into `responses`.
[[nodiscard]] ClusterStatus summarize_cluster(const std::vector<NodeResponse>& responses, Zones zones = {});

/// A line with the age of each service's last restorable point; empty if no member knows of a backup.
[[nodiscard]] std::string describe_backups(const health::ClusterSummary& summary);
/// Formats the status as text. At least one node must have responded.
[[nodiscard]] std::string describe_status(const ClusterStatus& status);
[[nodiscard]] std::string status_as_json(const ClusterStatus& status);

}  // namespace quorate
