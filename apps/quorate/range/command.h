#pragma once
// `quorate range`: shows and changes the ranges of a key space, and backs them up.

#include <span>
#include <string>

namespace quorate::range_cli {

/// Returns the exit code.
[[nodiscard]] int range_main(std::span<const std::string> arguments);

}  // namespace quorate::range_cli
