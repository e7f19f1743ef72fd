#pragma once
// Coverage statistics for a series of simulation runs with ranges. In these pure functions, `services` must be
// sim::Services::ranges or sim::Services::transactions.

#include <string>
#include <vector>

#include "testing/runs/search_stats.h"

namespace quorate::ranges::simulated {

/// How often the ranges split, merged and moved, and so on. With transactions, two more lines count their events.
[[nodiscard]] std::string summary_of(const sim::SearchStats& search, sim::Services services);
/// The coverage gaps: events that never happened, although the search had enough runs to expect them.
[[nodiscard]] std::vector<std::string> untested(const sim::SearchStats& search, sim::Services services);

}  // namespace quorate::ranges::simulated
