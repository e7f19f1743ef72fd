#pragma once
// `quorate status`: shows the state of a cluster, from the answers of its nodes.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 healthy, 1 there is a problem, 2 wrong flags.
[[nodiscard]] int status_command(std::span<const std::string> arguments);

}  // namespace quorate
