#pragma once
// The consensus protocol of ZooKeeper's tree. It may differ from that of the etcd API, and never changes once the tree
// exists.
//
// The id of the tree's group encodes its protocol. Members with different flags therefore never mix messages of two
// protocols, and no protocol reads another's stored data. Pure functions.

#include <span>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "node/health/report.h"
#include "server/members/identity.h"

namespace quorate::zookeeper {

[[nodiscard]] GroupId zookeeper_group_of(const consensus::Protocol& protocol);
/// True if `group` is the id of a ZooKeeper tree under any consensus protocol, including one unknown to this build.
[[nodiscard]] bool is_zookeeper_group(GroupId group);

/// Selects the tree's consensus protocol. `wanted`: the value of --zookeeper-consensus, or empty. `stored`: the groups
/// for which this member has data. If `wanted` is empty, the result is the protocol of the existing tree, or else ZAB.
/// Fails with `foreign` if the existing tree uses a protocol other than `wanted`, and with `invalid` if no log-based
/// protocol has that name.
[[nodiscard]] Result<const consensus::Protocol*> choose_zookeeper_protocol(std::string_view wanted,
                                                                           std::span<const GroupId> stored);

/// The names and hints for health reports about the tree in `group`. Works even if this node does not host the tree.
[[nodiscard]] health::ServiceReport zookeeper_health(GroupId group);

/// Fails with `invalid` if zoo.cfg has groups or weights, but the protocol supports only majority quorums.
[[nodiscard]] Status check_weights_fit(const consensus::Protocol& protocol, const server::ClusterIdentity& identity);

}  // namespace quorate::zookeeper
