#pragma once
// Generates man pages in man(7) format.

#include <string>

#include "base/result.h"
#include "server/command_line/usage.h"

namespace quorate {

/// Writes a page for the command and each subcommand, such as quorate-member-add.1. Creates `folder` if needed.
[[nodiscard]] Status write_manual_pages(const Usage& usage, const std::string& folder);

}  // namespace quorate
