#pragma once
// `quorate member`: lists and changes the members of a cluster, including several at once.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate member`. Exit codes: 0 success, 1 rejected or no response, 2 usage error.
[[nodiscard]] int member_command(std::span<const std::string> arguments);

}  // namespace quorate
