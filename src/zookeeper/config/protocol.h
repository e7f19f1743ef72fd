#pragma once
// The consensus protocol of ZooKeeper's tree. It need not be that of etcd's API, and never changes once the tree
// exists.
//
// The id of the tree's group tells its protocol. So members whose flags differ never exchange messages of two
// protocols, and no protocol reads what another one has stored. Pure functions.

#include <span>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "node/health/report.h"
#include "server/members/identity.h"

namespace quorate::zookeeper {

[[nodiscard]] GroupId zookeeper_group_of(const consensus::Protocol& protocol);
/// True for the trees of all protocols, also unknown ones.
[[nodiscard]] bool is_zookeeper_group(GroupId group);

/// `wanted`: the value of --zookeeper-consensus, or empty. `stored`: the groups of which this member has data. If
/// `wanted` is empty, the result is the protocol of the existing tree, or else ZooKeeper's own. ErrorCode::foreign: the
/// tree has another protocol.
/// ErrorCode::invalid: no protocol with a log has that name.
[[nodiscard]] Result<const consensus::Protocol*> choose_zookeeper_protocol(std::string_view wanted,
                                                                           std::span<const GroupId> stored);

/// The names and advice for the health of the tree in that group, also if it is not hosted.
[[nodiscard]] health::ServiceReport zookeeper_health(GroupId group);

/// ErrorCode::invalid: zoo.cfg has groups and weights, and the protocol decides only by majorities.
[[nodiscard]] Status check_weights_fit(const consensus::Protocol& protocol, const server::ClusterIdentity& identity);

}  // namespace quorate::zookeeper
