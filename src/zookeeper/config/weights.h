#pragma once
// Parses ZooKeeper's hierarchical quorum settings, such as `group.N=1:2:3` and `weight.N=2`. See
// consensus/quorum/weights.h. Pure functions.

#include <span>

#include "base/result.h"
#include "zookeeper/config/server_lines.h"
#include "zookeeper/config/setting_parsers.h"

namespace quorate::zookeeper {

/// Removes the `group.N` and `weight.N` lines from `settings`, and sets the servers' groups and weights. These stay 0
/// if the lines are equivalent to majority quorums. A server with weight 0 loses its vote, because it counts toward no
/// quorum in ZooKeeper either.
[[nodiscard]] Status take_weights(PendingSettings& settings, std::span<ZookeeperServer> servers);

}  // namespace quorate::zookeeper
