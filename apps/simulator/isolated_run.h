#pragma once
// Runs the simulator in a process of its own. So the result is known even if the run ends in a failed assertion or a
// signal, or does not end.
//
// The calling process must have only one thread.

#include <functional>
#include <string>
#include <string_view>

#include "testing/runs/run.h"

namespace quorate {

struct IsolatedResult {
  std::string violation;      ///< empty: clean
  std::string checker;        ///< the checker that found the violation; equal values mean the same fault
  sim::FaultSchedule faults;  ///< the faults that happened
  double cpu_seconds = 0;
};

/// Stops the run after `cpu_limit` seconds of CPU. If `words` is not null, it describes the events of the run, and its
/// `print` receives the lines.
[[nodiscard]] IsolatedResult run_isolated(sim::RunSettings settings, double cpu_limit,
                                          const sim::TimelinePrinter* printer = nullptr);

}  // namespace quorate
