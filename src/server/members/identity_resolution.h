#pragma once
// Determines this node's identity. It comes from the data directory if the node has data, and from --initial-cluster
// for a new cluster. A node that was added to a running cluster queries the other members.

#include <string>
#include <vector>

#include "consensus/contract/protocol.h"
#include "net/peer/members_query.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// Queries these peer ports for their cluster's members. Blocks for at most two seconds.
/// `question`: see peer::MembersQuery::join_as().
[[nodiscard]] std::vector<peer::MembersQuery::Outcome> query_members(const std::vector<std::string>& addresses,
                                                                     const PeerOptions& peers,
                                                                     const std::string& question = "");

/// The identity for a new cluster that contains this member. Ids and quorum sizes follow from `options`, which must
/// have passed complete_options().
[[nodiscard]] Result<ClusterIdentity> bootstrap_cluster(const MemberOptions& options,
                                                        const consensus::Protocol& protocol);

/// Determines this node's identity; blocks. Queries the other members only on a joining node's first start, for at most
/// a minute. `server` must have passed complete_options(). An error describes the mismatch, with both ids if
/// applicable, and the remedy.
[[nodiscard]] Result<ClusterIdentity> find_identity(const ServerOptions& server, const consensus::Protocol& protocol,
                                                    EventLog& log);

}  // namespace quorate::server
