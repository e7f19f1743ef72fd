#pragma once
// A run in which the simulated cluster is the standby of a model of etcd (model_etcd.h). The follower's procedures
// (etcd/follow) run unchanged. Its process crashes at random calls and disk writes. The operator switches, gives up,
// disarms the fence, or promotes the learner. A supervisor restarts etcd.
//
// The checks:
//   - The standby applies exactly etcd's changes, and no others until it ends.
//   - If it has ended, etcd is fenced and has the same revision and leases. Leases then get their full time.
//   - Once it has ended, etcd renews no lease. Clients see a higher term and index than etcd's.
//   - A comparison reports a difference if and only if the run has corrupted etcd's data.
//   - If the standby has not ended, etcd ends up without the fence and the learner.

#include "simulator/runs/run.h"

namespace quorate::sim {

[[nodiscard]] Product follow_product();

}  // namespace quorate::sim
