#pragma once
// The text of --help.

#include <string>

#include "server/command_line/usage.h"

namespace quorate {

/// Formats the help of a command, wrapped to at most 100 columns.
[[nodiscard]] std::string help_text(const Usage& usage);

}  // namespace quorate
