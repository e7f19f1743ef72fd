#pragma once
// The text of --help.

#include <string>

#include "server/command_line/usage.h"

namespace quorate {

/// No line has more than 100 characters.
[[nodiscard]] std::string help_text(const Usage& usage);

}  // namespace quorate
