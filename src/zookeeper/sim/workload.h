#pragma once
// ZooKeeper's part in a run: clients that connect to any server. After the faults each client must write again, and
// sessions without a client must end.
//
// These guarantees to a client are checked during the run:
//   ZK-1  Its writes are applied in order and at most once, and no acknowledged write is lost.
//   ZK-2  It never sees a lower zxid than it has seen before, on any server.
//   ZK-3  A watch event arrives before its change can be read, even after a reconnection with setWatches2. No event is
//         lost or duplicated (zookeeper/sim/watcher.h).
//   ZK-4  At most one client believes that it has the lock, which is an ephemeral node.
//   ZK-5  Its session does not end while servers respond to it.
//   ZK-6  Equal commands give equal trees on all replicas, whatever the flags of each node are.
//   ZK-7  After a sync it sees everything that any client had seen before.
//   ZK-8  The numbers of sequential nodes are unique, and assigned in zxid order.
//   ZK-9  No client sees a partial transaction, or only some of a session's nodes deleted.
//   ZK-10 A backup restores the tree and the sessions of one moment, which is not before the backup was requested.
//   ZK-11 Each response agrees with a sequential model (zookeeper/sim/tree_model.h). Containers and TTL nodes are never
//         deleted early, and are deleted after the faults if they are due.
//   ZK-12 While the server does not read from it, its session lasts as long as it shows that it is alive, and no
//   longer.

#include "simulator/runs/run.h"

namespace quorate::sim {

[[nodiscard]] Product zookeeper_product();

}  // namespace quorate::sim
