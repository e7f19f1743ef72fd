#pragma once
// Connects a server with a ServerFile to the pure parts that decide who it is (node/bootstrap.h). The functions that
// ask other servers block.

#include <optional>
#include <set>

#include "consensus/contract/protocol.h"
#include "node/server_list.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// The servers that the file lists now. While the file is being written, the list from the start is used.
[[nodiscard]] node::ServerList read_server_list(const MemberOptions& options);

/// True if a file lists other servers, and no flag says that this node joins a cluster.
[[nodiscard]] bool queries_peers_before_bootstrap(const MemberOptions& options);

/// Waits without a limit while a cluster with data has not added this server. `before`: see node::choose_identity().
[[nodiscard]] Result<ClusterIdentity> join_or_bootstrap(const ServerOptions& server, const consensus::Protocol& protocol,
                                                    const std::optional<ClusterIdentity>& before, EventLog& log);

/// For a server whose member `removed` has left the cluster. Waits without a limit until the server is added again.
/// Then sets the data of the former member aside, so that the next start is that of an empty server.
/// `old_ids`: see node::Bootstrap.
[[nodiscard]] Status wait_until_added_again(const ServerOptions& server, NodeId removed, std::set<NodeId> old_ids,
                                            EventLog& log);

}  // namespace quorate::server
