#pragma once
// Summarizes a cluster by zone, for `quorate status` and `quorate doctor`. The range table has the zones, so they are
// also known for members that are down. Only fetch_range_layout() does I/O.

#include <cstddef>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "doctor/observations.h"

namespace quorate {

/// The output for a larger cluster has no line or item for each member.
inline constexpr std::size_t kMaxListedMembers = 9;

/// Blocking. Empty if the cluster has no ranges, or the call fails.
[[nodiscard]] doctor::RangeLayout fetch_range_layout(const ClusterClient& cluster,
                                                     const std::vector<NodeResponse>& members);

/// A table with a row for each zone, and an empty line; empty without zones.
[[nodiscard]] std::string describe_zones(const doctor::Zones& zones, const health::ClusterSummary& summary);
[[nodiscard]] std::string zones_as_json(const doctor::Zones& zones, const health::ClusterSummary& summary);

}  // namespace quorate
