#pragma once
// `quorate replica compare`: runs the consistency check now, for one group after another.

#include <span>
#include <string>

namespace quorate {

int replica_command(std::span<const std::string> arguments);

}  // namespace quorate
