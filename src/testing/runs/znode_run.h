#pragma once
// A run with ZooKeeper's tree: clients that connect to any node, with the nodes, network and faults of every run.
//
// The promises to a client are checked during the run:
//   ZK-1  Its writes are executed in its order, at most once, and none that was answered is lost.
//   ZK-2  It never sees a zxid that is less than one before, on any server.
//   ZK-3  An event comes before the change that it reports can be read, also after a reconnection with setWatches2. No
//         event is lost or comes twice (zookeeper/sim/watcher.h).
//   ZK-4  At most one client believes that it has the lock, which is an ephemeral node.
//   ZK-5  Its session does not end while servers answer it.
//   ZK-6  Equal commands give equal trees on all replicas, whatever the flags of each node are.
//   ZK-7  After a sync it sees everything that any client had seen before.
//   ZK-8  The numbers of sequential nodes are given once, in the order of the zxids.
//   ZK-9  Nobody sees a part of a transaction, or only some of a session's nodes deleted.

#include "testing/runs/run.h"

namespace quorate::sim {

/// Like default_settings(), but for ZooKeeper's clients. Pass the result to run().
[[nodiscard]] RunSettings znode_settings(std::uint64_t seed, consensus::CoreFactory factory);

/// Counts of the situations that the clients of one or more runs have met.
struct ZnodeRunStats {
  std::uint64_t writes = 0;
  std::uint64_t events = 0;
  std::uint64_t read_only = 0;  ///< answers of servers without a leader
  std::uint64_t locks = 0;
  std::uint64_t sessions_lost = 0;
};

/// Adds to `run_stats`.
[[nodiscard]] RunResult run_znodes(RunSettings settings, ZnodeRunStats& run_stats);

}  // namespace quorate::sim
