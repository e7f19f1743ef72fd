#pragma once
// Prints the status of a `quorate dev` cluster.

#include <string>

#include "dev/cluster.h"

namespace quorate::dev {

/// "leader", "follower", "learner", "no-leader", "acceptor" (in Basic Paxos), "starting", "frozen" or "down".
[[nodiscard]] std::string role_of(const Cluster& cluster, const NodeState& state);

/// Prints one line per node (pid, role, URLs, data directory), then the active faults.
void print_table(const Cluster& cluster);
/// Prints the information of print_table() as a JSON array.
void print_as_json(const Cluster& cluster);

/// Prints commands to try. `program`: the command that runs `quorate dev` on this cluster.
void print_what_next(const Cluster& cluster, const std::string& program);

/// Returns the `quorate dev` command that a user in the current directory must type to reach the cluster in
/// `directory`, which must be an absolute path.
[[nodiscard]] std::string command_for(const std::string& directory);

/// The client endpoints of the nodes that are running, separated by commas.
[[nodiscard]] std::string running_endpoints(const Cluster& cluster);

/// Prints variables that point etcdctl to the running nodes. If none is running, calls print_empty_environment() and
/// returns false.
[[nodiscard]] bool print_environment(const Cluster& cluster);

/// Prints shell settings that point etcdctl to an invalid address. Otherwise etcdctl would use an earlier setting, or
/// talk to whatever listens on the default port.
void print_empty_environment();

/// The default of --endpoints: port 2379 on this machine. If the `quorate dev` cluster in the current directory uses
/// that port, its other running nodes are added as fallbacks.
[[nodiscard]] std::string default_endpoints();

}  // namespace quorate::dev
