#pragma once
// The events that a search with ranges has tested. `services` is sim::Services::ranges or transactions. Pure functions.

#include <string>
#include <vector>

#include "testing/runs/search_stats.h"

namespace quorate::ranges::simulated {

/// How often the ranges split, merged and moved, and so on. With transactions, two more lines count their events.
[[nodiscard]] std::string summary_of(const sim::SearchStats& search, sim::Services services);
/// The events that never happened, although the search was long enough for it.
[[nodiscard]] std::vector<std::string> untested(const sim::SearchStats& search, sim::Services services);

}  // namespace quorate::ranges::simulated
