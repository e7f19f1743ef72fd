#pragma once
// Converts the members' responses to the JSON that the web UI displays. No I/O.
//
// Members are identified by hexadecimal ids. Times are Unix times in milliseconds; latencies are in microseconds.

#include <string>
#include <vector>

#include "cluster/client.h"
#include "node/health/cluster_summary.h"

namespace quorate {

/// The cluster's state as JSON. At least one response must contain a membership view; the first such view is from the
/// node that serves the web UI. The page asks for it every second, so its problems lack those that need probes.
[[nodiscard]] std::string cluster_as_json(const std::vector<NodeResponse>& responses);
/// A JSON array with one object per service. The leader is given by name, not by id.
[[nodiscard]] std::string services_as_json(const health::ClusterSummary& summary);
/// The events and samples of all members that responded.
[[nodiscard]] std::string history_as_json(const std::vector<NodeResponse>& responses);
/// The messages of all members that responded:
/// {"members": [{"id", "sent": {"count", "now", "messages": [[number, member, time, text]]}}]}
[[nodiscard]] std::string messages_as_json(const std::vector<NodeResponse>& responses);

}  // namespace quorate
