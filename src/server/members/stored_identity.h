#pragma once
// A member that has data keeps the identity in its data directory, as in etcd. The flags for a new cluster
// (--initial-cluster and others) may have changed since, for example because members were added. They are ignored.

#include "base/result.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// Compares the flags with `kept`, the identity in the data directory. Differences are logged in one warning.
/// ErrorCode::foreign: the directory is that of another cluster or another member, or zoo.cfg has other weights.
[[nodiscard]] Status check_stored_identity(const MemberOptions& options, const ClusterIdentity& stored, EventLog& log);

}  // namespace quorate::server
