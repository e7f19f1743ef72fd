#pragma once
// Members that are told to be one cluster become one, or do not serve. This finds that they are two.
//
// That happens if a member once started without its list, or if empty servers could not reach those with data
// (discovery/bootstrap.h). A member asks at its start, and again while it runs. It asks only listed servers that are
// no members, so a complete cluster sends nothing. Its question is its own name. Pure functions.

#include <span>
#include <string>
#include <vector>

#include "cluster/start/start_facts.h"

namespace quorate::cluster {

/// The addresses of the listed servers that are no members, and must be asked. Only a zoo.cfg still counts once members
/// were removed: other lists are stale then, or the removed servers were left behind on purpose.
[[nodiscard]] std::vector<std::string> strangers_in(const StartSettings& settings, const CurrentMembers& current);

/// For a member that has always been alone, although `witness` has it as a member of a larger cluster. A founder
/// derives its ids from its settings, so it has the same ones after it has lost its disk.
[[nodiscard]] Error lost_data_error(const StartSettings& settings, const std::string& witness);

/// Fails with ErrorCode::foreign if a majority of a cluster other than `cluster` responds, and claims this member too.
/// A majority of the list goes on beside a single stray server, which stops itself.
[[nodiscard]] Status check_no_second_cluster(const StartSettings& settings, ClusterId cluster,
                                             const CurrentMembers& current, std::span<const PeerReport> reports);

/// Fails if this server has always been standalone, and the servers of its zoo.cfg that have not responded without
/// data could be an ensemble. Like ZooKeeper, it then needs a majority of the list.
[[nodiscard]] Status check_may_serve_alone(const StartSettings& settings, const CurrentMembers& current,
                                           std::span<const PeerReport> reports);

}  // namespace quorate::cluster
