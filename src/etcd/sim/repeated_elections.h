#pragma once
// Checks leases while no term lasts as long as their TTL (E-03). A lease without a client must end. A lease with rare
// renewals must not end before the last acknowledged one runs out.

#include "simulator/runs/blocking_call.h"

namespace quorate::sim {

/// Blocking. Leaders transfer their leadership or, with `may_kill`, also crash. The cluster must be healthy.
void check_leases_under_elections(Cluster& cluster, BlockingCall& call, Random random, bool may_kill);

}  // namespace quorate::sim
