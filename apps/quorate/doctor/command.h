#pragma once
// `quorate doctor`: what is wrong with a running cluster or with stopped members, and what to do.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 nothing is wrong, 1 a problem was found, 2 the examination was not possible.
[[nodiscard]] int doctor_command(std::span<const std::string> arguments);

}  // namespace quorate
