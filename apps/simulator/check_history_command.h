#pragma once
// `quorate check-history FILE`: runs the simulator's checkers on a client history recorded from real processes.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 no violation, 1 a violation was found, 2 the file is unreadable or incomplete.
int check_history_command(std::span<const std::string> args);

}  // namespace quorate
