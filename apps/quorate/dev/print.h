#pragma once
// The output of `quorate dev` about its cluster.

#include <string>

#include "dev/cluster.h"

namespace quorate::dev {

/// "leader", "follower", "no-leader", "starting" or "down".
[[nodiscard]] std::string role_of(const NodeState& state);

/// The nodes, one a line: process, role, addresses, data.
void print_table(const Cluster& cluster);

/// Prints commands to try. `program`: the command that runs `quorate dev` on this cluster.
void print_what_next(const Cluster& cluster, const std::string& program);

/// The command that a user types here to run this program on the cluster in `directory`, an absolute path.
[[nodiscard]] std::string command_for(const std::string& directory);

/// Prints variables that point etcdctl to the running nodes. If none runs, points it to no node and returns false.
[[nodiscard]] bool print_environment(const Cluster& cluster);

/// Points etcdctl to no node. Otherwise it would use an earlier setting, or any process on the usual port.
void print_empty_environment();

/// For commands without --endpoints: the usual port of this machine. If that belongs to the cluster of `quorate dev` in
/// this directory, also its other nodes, which answer when the first one is down.
[[nodiscard]] std::string default_endpoints();

}  // namespace quorate::dev
