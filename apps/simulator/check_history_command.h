#pragma once
// `quorate sim check-history FILE`: runs the simulator's checkers on a client history recorded from real processes.

#include "server/command_line/command_line.h"

namespace quorate {

/// Adds the verb. Exit codes: 0 no violation, 1 a violation was found, 2 the file is unreadable or incomplete.
[[nodiscard]] CommandAction add_check_history_command(CLI::App& parent);

}  // namespace quorate
