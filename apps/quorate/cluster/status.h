#pragma once
// Summarises the answers of a cluster's nodes: a line for each member and each service, and all problems. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/health.h"

namespace quorate {

/// A member in the output of `quorate status`.
struct MemberStatus {
  const v1::MemberDescription* member = nullptr;
  const NodeResponse* response = nullptr;  ///< nullptr: it did not answer
  std::string state;                   ///< "leader", "follower", "learner", "not ready", "refused", "down", ...
};

struct ClusterStatus {
  const MembershipView* view = nullptr;  ///< nullptr: no node answered
  std::optional<health::ClusterSummary> summary;  ///< set with `view`
  std::vector<MemberStatus> members;
  std::vector<std::string> problems;  ///< empty: all is well
};

/// "12 B", "1.5 MiB".
[[nodiscard]] std::string size_text(std::uint64_t bytes);

/// The result points into `responses`.
[[nodiscard]] ClusterStatus summarize_cluster(const std::vector<NodeResponse>& responses);

/// The status as text. At least one node must have answered.
[[nodiscard]] std::string describe_status(const ClusterStatus& status);
[[nodiscard]] std::string status_as_json(const ClusterStatus& status);

}  // namespace quorate
