#pragma once
// What is wrong with the ranges, and what to do. One finding for each kind of trouble, however many ranges have it.
// Pure.

#include <vector>

#include "node/health/finding.h"
#include "ranges/admin/census.h"

namespace quorate::ranges {

[[nodiscard]] std::vector<health::Finding> judge_ranges(const Census& census, const PlacementOptions& options);

}  // namespace quorate::ranges
