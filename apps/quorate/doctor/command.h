#pragma once
// `quorate doctor`: diagnoses a running cluster or stopped members, and suggests fixes.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 no problems, 1 a problem was found, 2 the check could not be run. `commit`: of this program.
[[nodiscard]] int doctor_command(std::span<const std::string> arguments, const std::string& commit);

}  // namespace quorate
