#pragma once
// Collects the observations that `quorate doctor` needs from a running cluster, and evaluates them.

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "cluster/finding.h"

namespace quorate {

/// The findings, and a list of everything that could not be checked.
struct Diagnosis {
  std::string summary;  ///< a table of members or directories; may be empty
  std::vector<Finding> findings;
  std::vector<std::string> failed_requests;
  std::string checked;
  std::vector<std::string> not_checked;                      ///< checks that cannot be run from here
  std::map<std::string, std::int64_t> election_timeouts_ms;  ///< the effective timeouts, by member name
};

/// Diagnoses a running cluster. Blocking. `link_timeout`: how long to wait for responsive members to connect to each
/// other.
[[nodiscard]] Diagnosis examine_running(ClusterClient& cluster, std::chrono::seconds link_timeout);
/// Like examine_running(), but uses responses that the caller already has. At least one must have a MembershipView.
[[nodiscard]] Diagnosis examine_responses(const ClusterClient& cluster, std::vector<NodeResponse> responses);

}  // namespace quorate
