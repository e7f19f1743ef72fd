#pragma once
// Describes a path of a search for a person: events, messages, and the final content of the disks. The search renames
// nodes on its way (symmetry.h); the scenario keeps the names of the first world.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "testing/explore/symmetry.h"

namespace quorate::explore {

struct Counterexample {
  std::vector<std::string> lines;
  std::string violation;  ///< the violation in the last step, with the names of the scenario
};

/// `path`: the number of the chosen combined step (combined_steps.h) in each world on the way.
[[nodiscard]] Counterexample build_counterexample(Tables& tables, Symmetry& symmetry, std::span<const std::uint16_t> path);

}  // namespace quorate::explore
