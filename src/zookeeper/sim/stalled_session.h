#pragma once
// A client that the server has stopped reading from, and that then freezes (ZK-12). Its socket is a model. The rule
// that judges it is the server's own (zookeeper/service/liveness/client_liveness.h).

#include "simulator/sim/cluster.h"

namespace quorate::sim {

/// Blocking. Call it after the faults were repaired, while no other session exists.
void check_stalled_session(Cluster& cluster, Random random);

}  // namespace quorate::sim
