#pragma once
// A run of key spaces in ranges, from one seed: three to six servers, clients, an operator and faults. Then the
// cluster must settle by itself, and a backup must show every acknowledged write. README.md has the phases.

#include <cstdint>

#include "testing/runs/run.h"

namespace quorate::ranges::simulated {

/// sim::run() carries it out. The protocol must be one whose groups can rest.
[[nodiscard]] sim::RunSettings range_settings(std::uint64_t seed, consensus::CoreFactory factory);
/// Likewise, with a transactional key space. Some runs have a raw one too.
[[nodiscard]] sim::RunSettings transaction_settings(std::uint64_t seed, consensus::CoreFactory factory);

}  // namespace quorate::ranges::simulated
