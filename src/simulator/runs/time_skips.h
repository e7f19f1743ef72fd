#pragma once
// The last phase of some runs. It passes minutes to weeks in a few steps, so that long TTLs and periodic work meet
// crashes.
//
// A skip moves both clocks of every host forward, as if all hosts had been suspended. All timers that were due
// meanwhile then fire at once. Servers are down during some skips, and crash right after others. The phase requires:
//
//   V-11  after each skip, every member serves again
//   I-61  a value with a long TTL exists until that has passed, and then expires
//
// Blocking: it runs the simulation.

#include <memory>
#include <span>

#include "simulator/runs/workload.h"

namespace quorate::sim {

void run_time_skips(Cluster& cluster, std::span<const std::unique_ptr<Workload>> workloads, Random random);

/// Makes one skip.
void skip_time(Cluster& cluster, Duration time);

}  // namespace quorate::sim
