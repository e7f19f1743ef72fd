#pragma once
// As in etcd, a member with data keeps the identity stored in its data directory. The bootstrap flags
// (--initial-cluster and others) are ignored. They may have changed since, for example because members were added.

#include "base/result.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// Compares the flags with `stored`, the identity in the data directory, and logs any differences in one warning.
/// ErrorCode::foreign: the directory belongs to another cluster or member, or zoo.cfg has different weights.
[[nodiscard]] Status check_stored_identity(const MemberOptions& options, const ClusterIdentity& stored, EventLog& log);

}  // namespace quorate::server
