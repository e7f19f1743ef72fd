#pragma once
// The list of the commands of `quorate`, and those that tell about the program itself: help, manual pages, completion.

#include <string>
#include <vector>

namespace quorate {

/// Runs the command that the first word names. Returns the exit code.
[[nodiscard]] int run_quorate(std::vector<std::string> args);

}  // namespace quorate
