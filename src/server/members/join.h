#pragma once
// Finds the identity of this node. It comes from the data directory if the node has data, and otherwise from
// --initial-cluster for a new cluster. A node that was added to a running cluster asks the other members.

#include "consensus/contract/protocol.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// The identity for a new cluster that contains this member. Ids and quorum sizes follow from `options`, which must be
/// complete.
[[nodiscard]] Result<ClusterIdentity> found_cluster(const MemberOptions& options, const consensus::Protocol& protocol);

/// Blocking. Asks the other members only at the first start of a joining node, for at most a few seconds. `server`
/// must be complete. An error says what does not match, with both ids if there are two, and what to do.
[[nodiscard]] Result<ClusterIdentity> find_identity(const ServerOptions& server, const consensus::Protocol& protocol,
                                                    EventLog& log);

}  // namespace quorate::server
