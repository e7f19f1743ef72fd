#pragma once
// Connects a server with a zoo.cfg to the pure parts that decide who it is and whom it admits (node/first_start.h,
// node/admission.h). The functions that ask other servers block.

#include <optional>
#include <set>

#include "consensus/contract/protocol.h"
#include "node/admission.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// The servers that the files have now. If somebody is just writing the files, the list of the start is used.
[[nodiscard]] node::ServerList read_server_list(const ServeOptions& options);

/// True if `options` come from a zoo.cfg with other servers, and no flag says that this node joins a cluster.
[[nodiscard]] bool asks_before_founding(const ServeOptions& options);

/// Blocking, without a limit while a cluster with data has not added this server. `joined`: the cluster that this
/// server has joined already without getting data; it never founds another one then.
[[nodiscard]] Result<ClusterIdentity> join_or_found(const ServeOptions& options, const consensus::Protocol& protocol,
                                                    const std::optional<ClusterIdentity>& joined, EventLog& log);

/// For a server whose member `removed` has left the cluster. Waits without a limit until the server is added again.
/// Then sets the data of the former member aside, so that the next start is that of an empty server.
/// `old_ids`: see node::FirstStart.
[[nodiscard]] Status wait_until_added_again(const ServeOptions& options, NodeId removed, std::set<NodeId> old_ids,
                                            EventLog& log);

/// Without `begin_again`. `options` must outlive the result.
[[nodiscard]] node::AdmissionConfig admission_config_of(const ServeOptions& options);

}  // namespace quorate::server
