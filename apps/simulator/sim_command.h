#pragma once
// `quorate sim`: the simulator, its scenarios and lessons, the model checker and the history checker.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate sim`. Exit codes: 0 no violation, 1 a violation or coverage gaps, 2 usage error.
[[nodiscard]] int sim_command(std::span<const std::string> arguments);

}  // namespace quorate
