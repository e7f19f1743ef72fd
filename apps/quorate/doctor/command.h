#pragma once
// `quorate doctor`: what is wrong with a running cluster or with stopped members, and what to do.

#include <span>
#include <string>

namespace quorate {

/// Returns the exit code: 0 if nothing is wrong, 1 if something is, 2 if it could not look.
[[nodiscard]] int doctor_command(std::span<const std::string> arguments);

}  // namespace quorate
