#pragma once
// Summarizes a cluster by zone, for `quorate status` and `quorate doctor`. The range table has the zones, so they are
// also known for members that are down. Only fetch_range_layout() does I/O.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/client.h"
#include "node/health/diagnosis.h"

namespace quorate {

/// The output for a larger cluster has no line or item for each member.
inline constexpr std::size_t kMaxListedMembers = 9;

struct Zone {
  std::set<NodeId> members;
  std::uint64_t replicas = 0;  ///< of all key spaces, like `leaders`
  std::uint64_t leaders = 0;

  [[nodiscard]] std::size_t count_up(const health::ClusterSummary& summary) const;
};
/// By name. Members without --range-zone are in none.
using Zones = std::map<std::string, Zone>;

struct RangeLayout {
  Zones zones{};
  std::vector<health::PlacedGroups> key_spaces{};  ///< only with their replica counts and holders
};

/// Blocking. Empty if the cluster has no ranges, or the call fails.
[[nodiscard]] RangeLayout fetch_range_layout(const ClusterClient& cluster, const std::vector<NodeResponse>& members);

/// A table with a row for each zone, and an empty line; empty without zones.
[[nodiscard]] std::string describe_zones(const Zones& zones, const health::ClusterSummary& summary);
[[nodiscard]] std::string zones_as_json(const Zones& zones, const health::ClusterSummary& summary);

}  // namespace quorate
