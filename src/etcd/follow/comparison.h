#pragma once
// Compares the standby with etcd while both change: the revisions, the keys with their history, and the leases, users
// and roles. It must never report a difference that does not exist, because a difference forbids the switch for good.

#include "etcd/follow/interfaces.h"

namespace quorate::etcd::follow {

/// Compares once, records the result in the standby, and returns the standby's new status. It fails temporarily if the
/// standby is far behind, or if a compaction intervenes. The applier must be running.
[[nodiscard]] Result<StandbyStatus> compare(Etcd& etcd, StandbyCluster& standby);

/// Waits until the standby has applied etcd's entry `index`. Fails with `busy` if that takes too long.
[[nodiscard]] Result<StandbyStatus> wait_for_entry(StandbyCluster& standby, std::uint64_t index);

}  // namespace quorate::etcd::follow
