#pragma once
// Runs the I/O-free bootstrap logic (cluster/discovery/bootstrap.h) for a server that is listed in a ServerFile. The
// functions that query other servers block.

#include "cluster/discovery/server_list.h"
#include "cluster/start/start_facts.h"
#include "consensus/contract/protocol.h"
#include "node/node.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

[[nodiscard]] cluster::ServerList server_list_of(const std::vector<InitialMember>& members);

/// The servers currently in the file. Falls back to the list from startup while the file is being rewritten.
[[nodiscard]] cluster::ServerList read_server_list(const MemberOptions& options);

/// Carries out cluster::StartStep::search_peers, and adds the result to `facts`. If the cluster of the listed servers
/// has data, it waits without a time limit until this server is added.
[[nodiscard]] Status search_listed_servers(const ServerOptions& server, const consensus::Protocol& protocol,
                                           cluster::StartFacts& facts, EventLog& log);

/// True if the order in the members file is meant for `node`, which is open, and the other servers give no reason
/// against it. See cluster/discovery/forcing_order.h.
[[nodiscard]] Result<bool> is_forced_by_file(const ServerOptions& server, const node::Node& node, EventLog& log);
/// How many unconditional orders this data directory has refused. It is a part of the next order's id.
[[nodiscard]] std::uint64_t refused_orders(const std::string& data_dir);

/// For a server whose member `removed` was removed from the cluster. Waits indefinitely until the server is added
/// again, unless it has a members file. Then moves the former member's data aside, so that the server restarts empty.
/// `known`: see cluster::Bootstrap.
[[nodiscard]] Status wait_until_added_again(const ServerOptions& server, NodeId removed, service::StoredUrls known,
                                            EventLog& log);

}  // namespace quorate::server
