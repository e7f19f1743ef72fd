#pragma once
// The last phase of some runs (Fault::old_copy). An operator copies the disks of any subset of the servers, stopped or
// running, and later puts the copies back. The other servers are provers: they stay up, restart, or return late.
// In half of the runs this happens amid other faults: before and after the rollback, servers crash or are cut off, and
// voters change. With ranges, a quarter of the runs fork only one range, which then leaves its prover. If the cluster
// does not heal, the operator does what `quorate doctor` says. The checks (I-24):
//
//   - In the end, servers that have committed different entries do not both serve.
//   - If a prover is reachable, and no added voter is unknown (voter_changes.h), no intact voter is quarantined. So
//     nothing that it has committed is lost. If no voters have changed, all servers are repaired without the operator.
//   - Servers notice a rollback that a prover can prove.
//   - The disk that `quorate doctor` names is the newest (doctor.h).
//   - After the operator's commands the cluster serves again, with all ranges unless those have lost their quorum.
//
// The cluster must be healthy at the start. Acknowledged writes may be lost, so the checks of the cores and most of
// the products end here. Blocking: it runs the simulation.

#include <vector>

#include "simulator/sim/faults/lasting_fault.h"
#include "simulator/sim/faults/membership_operator.h"

namespace quorate::sim {

/// Unless `may_lose_writes`, a prover is always reachable, and there are no other faults. `products` must outlive the
/// servers' processes. Without `members`, the voters do not change.
void roll_back_disks(Cluster& cluster, Random random, const std::vector<TryAccess>& products, bool may_lose_writes,
                     MembershipOperator* members = nullptr);

}  // namespace quorate::sim
