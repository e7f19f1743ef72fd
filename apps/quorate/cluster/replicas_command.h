#pragma once
// `quorate replicas compare`: runs the consistency check now, for one group after another.

#include <span>
#include <string>

namespace quorate {

int replicas_command(std::span<const std::string> arguments);

}  // namespace quorate
