#pragma once
// The last phase of some runs (Fault::old_copy). An operator copies the disks of any subset of the servers, stopped or
// running, and later puts the copies back. The other servers are provers: they stay up, restart, or return late.
// Servers restart at random meanwhile. Quarantined servers rejoin. The checks (I-24):
//
//   - In the end, servers that have committed different entries do not both serve.
//   - No reachable prover is quarantined, so nothing that it has committed is lost. A learner needs proof of the
//   rollback.
//   - Servers notice a rollback that a prover can prove.
//   - All servers are repaired and ready again, and all ranges serve.
//
// The cluster must be healthy at the start. Acknowledged writes may be lost, so the checks of the cores and of the
// products end here. Blocking: it runs the simulation.

#include <vector>

#include "testing/sim/faults/lasting_fault.h"

namespace quorate::sim {

/// Unless `may_lose_writes`, a prover is always reachable. `products` must outlive the servers' processes.
void roll_back_disks(Cluster& cluster, Random random, const std::vector<TryAccess>& products, bool may_lose_writes);

}  // namespace quorate::sim
