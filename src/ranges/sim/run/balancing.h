#pragma once
// A new cluster under a steady load, with slow disks, a hot interval and a lost zone, each at random. It grows from
// three servers to as many as nine. After each change, balancing must reach its goals and then stop (V-11).
//
// The checks do not ask placement what it wants, so they also find a planner that has given up.

#include "simulator/runs/run.h"

namespace quorate::ranges::simulated {

/// Blocking. Takes only the protocol and the printer from `settings`. Adds trace points and a violation to `result`.
void run_balancing(const sim::RunSettings& settings, sim::Random random, sim::RunResult& result);

}  // namespace quorate::ranges::simulated
