#pragma once
// `quorate sim explore`: model-checks every schedule of a small cluster, using the real consensus core.

#include "server/command_line/command_line.h"

namespace quorate {

/// Adds the verb. Exit codes: 0 the search completed without a violation, 1 a violation was found, 2 usage error, 3 a
/// limit was reached before completion.
[[nodiscard]] CommandAction add_explore_command(CLI::App& parent);

}  // namespace quorate
