#pragma once
// Manual pages in the format of man(7).

#include <string>

#include "base/result.h"
#include "server/command_line/usage.h"

namespace quorate {

/// Writes a page for the command and for each one below it, such as quorate-member-add.1. Creates the folder.
[[nodiscard]] Status write_manual_pages(const Usage& usage, const std::string& folder);

}  // namespace quorate
