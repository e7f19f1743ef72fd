#pragma once
// `quorate status`: how a cluster is, as far as its nodes answer.

#include <span>
#include <string>

namespace quorate {

/// The exit code: 0 all is well, 1 something is not, 2 a wrong command line.
[[nodiscard]] int status_command(std::span<const std::string> arguments);

}  // namespace quorate
