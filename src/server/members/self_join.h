#pragma once
// --join: a node without data has a running cluster add it as a learner.
//
// It asks as a client, with the calls of `quorate member`. So it needs the same rights as an operator, and the peer
// port gives none. It has etcdctl's variables for that: ETCDCTL_USER, ETCDCTL_PASSWORD, ETCDCTL_CACERT, ETCDCTL_CERT
// and ETCDCTL_KEY.
//
// Invariants:
//   1. The member is known by its peer URLs. So a node that starts again finds the member of its earlier attempt.
//   2. The node takes an id only when the cluster has committed it, and never that of a member that has lost its data.

#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// Blocking: tries for a minute. `earlier`: the id from an earlier attempt that left an empty log; may be none.
[[nodiscard]] Result<ClusterIdentity> self_join(const ServerOptions& server, NodeId earlier, EventLog& log);

}  // namespace quorate::server
