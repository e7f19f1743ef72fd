#pragma once
// Coverage statistics for a series of simulation runs with ranges. Pure functions.

#include <string>
#include <vector>

#include "simulator/runs/run.h"
#include "simulator/runs/search_stats.h"

namespace quorate::ranges::simulated {

/// How often the ranges split, merged and moved, and so on. With transactions, two more lines count their events.
[[nodiscard]] std::string summary_of(const sim::SearchStats& search, const sim::RunSettings& settings);
/// The coverage gaps: events that never happened, although the search had enough runs to expect them.
[[nodiscard]] std::vector<std::string> untested(const sim::SearchStats& search, const sim::RunSettings& settings);

}  // namespace quorate::ranges::simulated
