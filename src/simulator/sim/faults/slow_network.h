#pragma once
// The last phase of some runs (Fault::slow_network): a new cluster on slow links, with no other fault. It has the
// server's default timeouts and limits, because rates and sizes do not scale with the short timeouts of the other
// phases. All nodes run the newest version. Clients make small writes during one of these cases:
//
//   large writes   a value takes longer than an election timeout. All links are slow or far, or those of one member
//   catch-up       a member returns behind a slow link, and needs entries or a snapshot. The link may have dropouts
//   dropouts       one member's packets are lost for up to two election timeouts, or its connections are reset
//   wrong MTU      a leader's small packets pass, and its large ones do not
//
// The first three check the invariants of steadiness_check.h. With a wrong MTU, the leader must give way (V-11).
// Blocking: it runs the simulation.

#include <functional>
#include <string>
#include <vector>

#include "simulator/sim/cluster.h"

namespace quorate::sim {

/// `error` is empty if the write has succeeded.
using WriteDone = std::function<void(const std::string& error)>;
/// Begins a write of `value` to a new key through `member`, and returns the group that it goes to. `done` is called
/// once, perhaps at once, unless the member's process ends.
using StartWrite = std::function<GroupId(Server& member, const std::string& value, WriteDone done)>;

/// Starts the servers of `cluster`, which must be new, and ends them again. The phase continues the cluster's result.
void run_slow_network(Cluster& cluster, CoreChecks& cores, Random random, const std::vector<StartWrite>& products);

}  // namespace quorate::sim
