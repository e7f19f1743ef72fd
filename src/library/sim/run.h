#pragma once
// One run of the library: a cluster of the user's state machines, its clients and faults, from one seed. README.md has
// the phases. Equal arguments give equal runs, if the state machines are deterministic.

#include <cstdint>
#include <vector>

#include "library/sim/history.h"
#include "library/sim/plan.h"
#include "quorate/simulate.h"
#include "simulator/world/run_result.h"

namespace quorate::library::simulated {

/// Runs one simulation. `kinds` are state machine classes: the members start with the first, and are upgraded to the
/// last. The seed and the protocol of `options` are not used. An exception thrown by the workload, the invariant or the
/// model counts as a violation. `outcome`, if given, receives the commands and the broken rule.
sim::RunResult run(std::uint64_t seed, const Plan& plan, const std::vector<v1::detail::Subject>& kinds,
                   const v1::Workload& workload, const v1::Simulation& options, Outcome* outcome = nullptr);

/// Continues `result` with a new cluster on slow links (simulator/sim/faults/slow_network.h). The state machines must
/// accept any command.
void run_on_slow_network(std::uint64_t seed, v1::Protocol protocol, const std::vector<v1::detail::Subject>& kinds,
                         const v1::Simulation& options, sim::RunResult& result);

}  // namespace quorate::library::simulated
