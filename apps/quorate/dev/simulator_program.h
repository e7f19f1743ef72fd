#pragma once
// Starts quorate-sim, which contains the simulator, the model checker and the playground. It is a separate binary, so
// that the server builds faster and operators install less.

#include <span>
#include <string>

namespace quorate {

/// The path of quorate-sim in the directory of this executable, or empty if it is missing.
[[nodiscard]] std::string simulator_program();

/// Runs `quorate sim`: replaces this process with quorate-sim. Returns an exit code only if that cannot be started.
[[nodiscard]] int run_simulator(std::span<const std::string> args);

}  // namespace quorate
