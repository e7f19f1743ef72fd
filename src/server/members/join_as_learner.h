#pragma once
// --join: a node without data asks a running cluster to add it as a learner.
//
// The node acts as a client, using the same RPCs as `quorate member`. It therefore needs an operator's permissions;
// access to the peer port is not enough. Credentials come from etcdctl's variables: ETCDCTL_USER, ETCDCTL_PASSWORD,
// ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY.
//
// Invariants:
//   1. The member is identified by its peer URLs, so a restarted node finds the member added by its earlier attempt.
//   2. The node adopts an id only after the cluster has committed it, and never the id of a member that lost its data.
//   3. The node never gives up because of a timeout. Its addition may have succeeded, and that member would then never
//      start.

#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// Joins the cluster and returns this node's identity. Blocking; fails only if a retry cannot help. `earlier` is the
/// member id from an earlier attempt that left an empty log, or none.
[[nodiscard]] Result<ClusterIdentity> self_join(const ServerOptions& server, NodeId earlier, EventLog& log);

}  // namespace quorate::server
