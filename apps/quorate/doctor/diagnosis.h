#pragma once
// Asks a running cluster for everything that `quorate doctor` looks at, and examines it.

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "doctor/finding.h"

namespace quorate {

/// The findings, and a list of everything that could not be examined.
struct Diagnosis {
  std::string summary;  ///< a table, or empty
  std::vector<Finding> findings;
  std::vector<std::string> failed_requests;  ///< the requests that failed
  std::string checked;
  std::vector<std::string> not_checked;                    ///< the things that cannot be checked from here
  std::map<std::string, std::int64_t> election_timeouts_ms;  ///< the value in force, by the name of the member
};

/// Blocking. `link_timeout`: how long members that answer may need to connect to each other.
[[nodiscard]] Diagnosis examine_running(ClusterClient& cluster, std::chrono::seconds link_timeout);
/// Like examine_running(), but uses answers that the caller already has. At least one of them must have a view.
[[nodiscard]] Diagnosis examine_responses(const ClusterClient& cluster, std::vector<NodeResponse> responses);

}  // namespace quorate
