#pragma once
// Drains several nodes together, in all key spaces of the client. For commands that remove members.

#include <cstdint>
#include <vector>

#include "range/client.h"

namespace quorate::range_cli {

/// Returns true if the other nodes can take all replicas of `leaving`. Returns false if they cannot, but each range
/// keeps its majority without them. Otherwise it fails, with ErrorCode::busy if a range has no leader.
[[nodiscard]] Result<bool> can_drain(RangeClient& client, const std::vector<NodeId>& leaving);
[[nodiscard]] Status begin_drain(RangeClient& client, const std::vector<NodeId>& leaving);
[[nodiscard]] Result<std::uint64_t> count_replicas(RangeClient& client, const std::vector<NodeId>& nodes);

}  // namespace quorate::range_cli
