#pragma once
// `quorate sim`: searches for violations with the simulator, or repeats one run.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate sim`. Exit codes: 0 no violation, 1 a violation or coverage gaps, 2 usage error.
[[nodiscard]] int sim_command(std::span<const std::string> arguments);

}  // namespace quorate
