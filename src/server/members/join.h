#pragma once
// Finds the identity of this node. It comes from the data directory if the node has data, and otherwise from
// --initial-cluster for a new cluster. A node that was added to a running cluster asks the other members.

#include <string>
#include <vector>

#include "consensus/contract/protocol.h"
#include "net/peer/members_query.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// Asks these peer ports for the members of their cluster. Blocking, for at most two seconds.
[[nodiscard]] std::vector<peer::MembersQuery::Outcome> query_members(const std::vector<std::string>& addresses,
                                                                  const PeerOptions& peers);

/// The identity for a new cluster that contains this member. Ids and quorum sizes follow from `options`, which must be
/// complete.
[[nodiscard]] Result<ClusterIdentity> bootstrap_cluster(const MemberOptions& options, const consensus::Protocol& protocol);

/// Blocking. Asks the other members only at the first start of a joining node, for at most a minute. `server`
/// must be complete. An error says what does not match, with both ids if there are two, and what to do.
[[nodiscard]] Result<ClusterIdentity> find_identity(const ServerOptions& server, const consensus::Protocol& protocol,
                                                    EventLog& log);

}  // namespace quorate::server
