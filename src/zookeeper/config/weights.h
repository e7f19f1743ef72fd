#pragma once
// ZooKeeper's lines `group.N=1:2:3` and `weight.N=2` (consensus/quorum/weights.h). Pure.

#include <span>

#include "base/result.h"
#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/servers.h"

namespace quorate::zookeeper {

/// Takes the lines out of `settings`, and gives the servers their groups and weights. They stay 0 if the lines mean
/// that a majority decides. A server with weight 0 loses its vote, because in ZooKeeper it counts for no quorum either.
[[nodiscard]] Status take_weights(Properties& settings, std::span<ZookeeperServer> servers);

}  // namespace quorate::zookeeper
