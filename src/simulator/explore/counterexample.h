#pragma once
// Formats a path of the search as a readable counterexample: events, messages, and the final content of the disks. The
// search renames nodes along the path (symmetry.h); the counterexample keeps the names of the initial state.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "simulator/explore/symmetry.h"

namespace quorate::explore {

struct Counterexample {
  std::vector<std::string> lines;
  std::string violation;  ///< the violation in the last step, using the same node names as `lines`
};

/// Builds the counterexample for `path`, which holds the number of the combined step (combined_steps.h) chosen in each
/// state along the way.
[[nodiscard]] Counterexample build_counterexample(Tables& tables, Symmetry& symmetry,
                                                  std::span<const std::uint16_t> path);

}  // namespace quorate::explore
