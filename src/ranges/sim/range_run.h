#pragma once
// A simulation run of ranges, determined by one seed: three to six servers, clients, an operator and faults. Then the
// cluster must converge, and a backup must show every acknowledged write. README.md has the phases.

#include <cstdint>

#include "testing/runs/run.h"

namespace quorate::ranges::simulated {

/// The settings for sim::run(). The protocol must support quiescing.
[[nodiscard]] sim::RunSettings range_settings(std::uint64_t seed, consensus::CoreFactory factory);
/// Like range_settings(), for a run with a transactional key space. Some of these runs also have a raw key space.
[[nodiscard]] sim::RunSettings transaction_settings(std::uint64_t seed, consensus::CoreFactory factory);

}  // namespace quorate::ranges::simulated
