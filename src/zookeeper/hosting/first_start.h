#pragma once
// The first start of a server with zoo.cfg. ZooKeeper's servers are changed by editing that file. So an empty server
// cannot know whether it founds a cluster with the others, or whether they have data and it joins them. It asks them.
//
//   a server has data                          -> wait until it has added this one (server_admission.h), and join
//   all others are empty too                   -> found the cluster
//   nobody has data, but some do not answer    -> found it after ten seconds: a late server finds it later
//
// While it asks, this server answers the same question of the others. Otherwise all would wait for each other.

#include <optional>

#include "consensus/contract/protocol.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// True if `options` come from a zoo.cfg with other servers, and no flag says that this node joins a cluster.
[[nodiscard]] bool asks_before_founding(const ServeOptions& options);

/// Blocking, without a limit while a cluster with data has not added this server. `joined`: the cluster that this
/// server has joined already without getting data; it never founds another one then.
[[nodiscard]] Result<ClusterIdentity> join_or_found(const ServeOptions& options, const consensus::Protocol& protocol,
                                                    const std::optional<ClusterIdentity>& joined, EventLog& log);

}  // namespace quorate::server
