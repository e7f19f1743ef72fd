#pragma once
// An operator starts a second host from a copy of a running server's disk. The original servers must be unaffected.
//
// Each function advances virtual time, and reports violations to the cluster. No fault may be active: a copy cannot be
// distinguished from a restart while the original is unreachable (docs/internals/design/recovery.md#copied-disks).

#include "simulator/sim/cluster.h"

namespace quorate::sim {

/// Waits until each server has a link to every other server. Returns false after a timeout that is longer than any
/// fault.
[[nodiscard]] bool wait_until_linked(Cluster& cluster);
/// Fails the run unless the servers get all their links back.
void check_originals(Cluster& cluster);
[[nodiscard]] bool is_accepted_by_an_original(const Cluster& cluster, const Server& copy);

/// Starts the unused host `clone` on a copy of the disk of `original`, with the same configuration. The clone must stop
/// itself, even if it is restarted while the original is down.
void start_clone(Cluster& cluster, Server& original, Server& clone);

}  // namespace quorate::sim
