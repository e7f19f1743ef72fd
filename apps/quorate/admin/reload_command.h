#pragma once
// `quorate reload`: makes a member on this machine reload its settings, and reports the outcome.

#include <span>
#include <string>

namespace quorate {

[[nodiscard]] int reload_command(std::span<const std::string> arguments);

}  // namespace quorate
