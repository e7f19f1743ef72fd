#pragma once
// `quorate dev ...`: a local cluster for new users. cluster.h describes it.

#include <span>
#include <string>

namespace quorate::dev {

/// Runs the command with the words after `dev`. Returns the exit code.
[[nodiscard]] int dev_main(std::span<const std::string> arguments);

}  // namespace quorate::dev
