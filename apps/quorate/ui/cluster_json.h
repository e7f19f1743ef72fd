#pragma once
// Turns the answers of the members into the JSON that a cluster's page shows. Pure.
//
// Members are named by their ids in hexadecimal. Times are Unix times in milliseconds, latencies microseconds.

#include <string>
#include <vector>

#include "cluster/client.h"
#include "node/health/cluster_summary.h"

namespace quorate {

/// `responses` must have at least one view. The first view is from the node that serves the page.
[[nodiscard]] std::string cluster_as_json(const std::vector<NodeResponse>& responses);
/// A list with an object for each service. The leader is given by name, not by id.
[[nodiscard]] std::string services_as_json(const health::ClusterSummary& summary);
/// Events and samples of all members that answered.
[[nodiscard]] std::string history_as_json(const std::vector<NodeResponse>& responses);
/// The messages of all members that answered: {"members": [{"id", "sent": {"count", "now", "messages": [[number,
/// member, time, text]]}}]}.
[[nodiscard]] std::string messages_as_json(const std::vector<NodeResponse>& responses);

}  // namespace quorate
