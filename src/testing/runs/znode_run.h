#pragma once
// A run with ZooKeeper's tree: clients that connect to any node, with the same nodes, network and faults as in other
// runs.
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

#include "testing/runs/run.h"

namespace quorate::sim {

/// Like default_settings(), but for ZooKeeper's clients. Pass the result to run().
[[nodiscard]] RunSettings znode_settings(std::uint64_t seed, consensus::CoreFactory factory);

/// Counts of the situations that clients encountered in one or more runs.
struct ZnodeRunStats {
  std::uint64_t writes = 0;
  std::uint64_t events = 0;
  std::uint64_t read_only = 0;  ///< number of responses from servers in read-only mode (no leader)
  std::uint64_t locks = 0;
  std::uint64_t sessions_lost = 0;
};

/// Performs the run, and adds its counts to `run_stats`.
[[nodiscard]] RunResult run_znodes(RunSettings settings, ZnodeRunStats& run_stats);

}  // namespace quorate::sim
