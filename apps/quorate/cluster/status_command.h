#pragma once
// `quorate status`: queries the nodes of a cluster and shows its health.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 healthy, 1 unhealthy, 2 usage error.
[[nodiscard]] int status_command(std::span<const std::string> arguments);

}  // namespace quorate
