#pragma once
// Runs the simulator in a child process, so that there is a result even if the run fails an assertion, crashes or
// hangs.
//
// The calling process must have only one thread.

#include <functional>
#include <string>
#include <string_view>

#include "simulator/runs/run.h"

namespace quorate {

struct IsolatedResult {
  std::string violation;      ///< empty if no violation was found
  std::string checker;        ///< the checker that found the violation; runs with the same checker fail in the same way
  sim::FaultSchedule faults;  ///< the faults that were injected
  double cpu_seconds = 0;
};

/// Performs the run in a child process, which is stopped after `cpu_limit` CPU seconds. If `printer` is not null, it
/// formats the run's events, and its `print` receives the lines.
[[nodiscard]] IsolatedResult run_isolated(sim::RunSettings settings, double cpu_limit,
                                          const sim::RunPrinter* printer = nullptr);

}  // namespace quorate
