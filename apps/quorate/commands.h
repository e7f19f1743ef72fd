#pragma once
// The command table of `quorate`, and the commands about the program itself: help, man pages, shell completion.

#include <string>
#include <vector>

namespace quorate {

/// Runs the command named by the first argument. Returns the exit code.
[[nodiscard]] int run_quorate(std::vector<std::string> args);

}  // namespace quorate
