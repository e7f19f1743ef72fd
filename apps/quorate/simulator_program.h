#pragma once
// Starts the program quorate-sim, which has the simulator, the explorer and the Play page. It is a separate program, so
// that the server builds faster and operators install less.

#include <span>
#include <string>

namespace quorate {

/// The path of quorate-sim beside this program. Empty if it is not there.
[[nodiscard]] std::string simulator_program();

/// The error text for a missing quorate-sim.
extern const char* const kNoSimulator;

/// Replaces this process by quorate-sim. `words` begin with the command, as in "sim --runs 10". Returns an exit code
/// only if quorate-sim cannot be started.
[[nodiscard]] int run_simulator(std::span<const std::string> args);

}  // namespace quorate
