#pragma once
// The problems of the ranges, with advice. There is one finding for each kind, however many ranges have it.
// Pure.

#include <vector>

#include "node/health/finding.h"
#include "ranges/admin/census.h"

namespace quorate::ranges {

[[nodiscard]] std::vector<health::Finding> judge_ranges(const Census& census, const PlacementOptions& options);

}  // namespace quorate::ranges
