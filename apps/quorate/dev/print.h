#pragma once
// The output of `quorate dev` about its cluster.

#include <string>

#include "dev/cluster.h"

namespace quorate::dev {

/// False if the cluster serves a register of keys and not etcd's API.
[[nodiscard]] bool keeps_log(const Cluster& cluster);

/// "leader", "follower", "no-leader", "starting" or "down".
[[nodiscard]] std::string role_of(const NodeState& state);

/// Prints one line for each node: process, role, addresses, data. Then the faults.
void print_table(const Cluster& cluster);
/// The same as a list of objects.
void print_as_json(const Cluster& cluster);

/// Prints commands to try. `program`: the command that runs `quorate dev` on this cluster.
void print_what_next(const Cluster& cluster, const std::string& program);

/// The command that a user types here to run this program on the cluster in `directory`, an absolute path.
[[nodiscard]] std::string command_for(const std::string& directory);

/// The client endpoints of the nodes that are running, separated by commas.
[[nodiscard]] std::string running_endpoints(const Cluster& cluster);

/// Prints variables that point etcdctl to the running nodes. If no node runs, calls print_empty_environment() and
/// returns false.
[[nodiscard]] bool print_environment(const Cluster& cluster);

/// Points etcdctl to an invalid address. Otherwise it would use an earlier setting, or any process on the usual port.
void print_empty_environment();

/// The endpoints for commands without --endpoints: the usual port on this machine. If this directory's `quorate dev`
/// cluster uses that port, its other nodes are added. They answer when the first node is down.
[[nodiscard]] std::string default_endpoints();

}  // namespace quorate::dev
