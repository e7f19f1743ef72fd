#pragma once
// `quorate dev`: runs a local cluster for new users. See cluster.h.

#include <span>
#include <string>

namespace quorate::dev {

/// Runs the command with the arguments after `dev`. Returns the exit code.
[[nodiscard]] int dev_main(std::span<const std::string> arguments);

}  // namespace quorate::dev
