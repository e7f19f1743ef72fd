#pragma once
// The diagnosis of a cluster, which `quorate status`, `quorate doctor` and the web UI show.
//
// Invariants:
//   1. A finding that follows from another is listed under that cause, and the action is that of the cause.
//   2. A cause is as urgent as its most urgent consequence, and the most urgent problem comes first.
//   3. Members that are absent for the same cause are one problem, and so are services with the same outage.
//   4. An action needs no action of a later problem. tests/model/advice checks that after each pair of faults.
// A pure function.

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "doctor/diagnosis/health_rules.h"
#include "node/health/absence.h"

namespace quorate::doctor {

/// Groups that have replicas on only some of the members. The report of their service does not describe them.
struct PlacedGroups {
  std::size_t replicas = 0;             ///< of each group
  std::set<NodeId> holders{};           ///< the members that have any replica
  bool lacks_replicas = false;          ///< some group has fewer working replicas than that
  std::vector<std::string> symptoms{};  ///< the kinds of the findings that an absent holder causes
};

/// A client's observations, in addition to the members' reports.
struct Evidence {
  QueryResults query_results{};  ///< of the members that the client has tried to query
  std::map<std::string, std::set<NodeId>> zones{};
  std::vector<PlacedGroups> placed{};
  std::vector<Finding> faults{};             ///< the client's own findings
  std::vector<Finding> warnings{};           ///< the same, but the cluster still counts as healthy
  std::vector<std::string> warning_kinds{};  ///< the services' alarms are warnings if their kind has such a prefix
};

struct Problem {
  Finding cause{};
  std::vector<Finding> consequences{};
  /// Clients are not affected, so the cluster counts as healthy. Scripts wait for that, for example between restarts.
  bool is_warning = false;
};

struct Diagnosis {
  std::vector<Problem> problems{};
  std::map<NodeId, Absence> absences{};
  /// All services keep their quorums if any so many more members fail. None if a quorum is lost already.
  std::optional<std::size_t> tolerated_failures{};
  /// The requests that fail already, although all services have enough voters. Empty if none do.
  std::string partial_outage{};

  [[nodiscard]] bool is_healthy() const;
  /// Such as "the cluster can tolerate 1 more failure".
  [[nodiscard]] std::string tolerance_text() const;
};

[[nodiscard]] Diagnosis diagnose(const ClusterSummary& summary, const Evidence& evidence);

}  // namespace quorate::doctor
