#pragma once
// A run of a key space in ranges, from one seed: three to six servers, clients, an operator and faults. Then the
// cluster must settle by itself, and a backup must show every acknowledged write. README.md has the phases.

#include <cstdint>
#include <string>
#include <vector>

#include "testing/runs/run.h"
#include "testing/runs/search.h"

namespace quorate::ranges::simulated {

/// sim::run() carries it out. The protocol must be one whose groups can rest.
[[nodiscard]] sim::RunSettings range_settings(std::uint64_t seed, consensus::CoreFactory factory);

/// One line: how often the ranges split, merged and moved, and so on.
[[nodiscard]] std::string summary_of(const sim::Search& search);
/// The events that never happened, although the search was long enough for it.
[[nodiscard]] std::vector<std::string> untested(const sim::Search& search);

}  // namespace quorate::ranges::simulated
