#pragma once
// Health checks of one service: its quorum and leader, members that do not run it or are behind, limits and alarms.
// A part of evaluation.h.

#include <string>
#include <string_view>
#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

void evaluate_service(const ClusterSummary& summary, const ServiceSummary& service, std::vector<Finding>& findings);

/// The part of an outage's headline that follows "has", such as "no leader: 3 of 3 members reachable, 2 needed".
[[nodiscard]] std::string describe_outage(const ClusterSummary& summary, const ServiceSummary& service);
/// Returns the finding for a service that is unavailable although at least one member runs it.
[[nodiscard]] Finding explain_outage(const ClusterSummary& summary, const ServiceSummary& service);
/// Says which members still have the data, and what is lost if the others never return. It begins with ". ", or is
/// empty.
[[nodiscard]] std::string describe_survivors(const ClusterSummary& summary, const ServiceSummary& service);
/// True if flexible quorums let the current leader commit, although too few voters work to elect another.
[[nodiscard]] bool has_only_write_quorum(const ServiceSummary& service);
inline constexpr std::string_view kAvailable = "available";
/// kAvailable, "partly unavailable", "down" or "not running".
[[nodiscard]] std::string_view availability_of(const ServiceSummary& service);
/// Names the services of which some groups are unavailable, as a clause. Empty if there are none.
[[nodiscard]] std::string describe_unavailable_groups(const ClusterSummary& summary);
/// Describes the effect of one more member failing.
[[nodiscard]] std::string describe_fault_tolerance(const ServiceSummary& service);

}  // namespace quorate::health
