#pragma once
// `quorate status`: queries the nodes of a cluster and shows its health.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate status`, and returns its exit code: 0 healthy, 1 unhealthy, 2 usage error.
[[nodiscard]] int status_command(std::span<const std::string> arguments);

}  // namespace quorate
