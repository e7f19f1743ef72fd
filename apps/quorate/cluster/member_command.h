#pragma once
// `quorate member`: shows the members of a cluster and changes them, also several at once.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 done, 1 refused or no answer, 2 wrong flags.
[[nodiscard]] int member_command(std::span<const std::string> arguments);

}  // namespace quorate
