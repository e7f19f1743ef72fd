#pragma once
// The output of commands. Names, labels and errors come from users and from the network, so all text passes
// terminal_text(), except for its line breaks and tabs.

#include <cstdio>
#include <string>
#include <string_view>

#include "base/name_list.h"
#include "base/quoting.h"

namespace quorate {

void print_text(std::string_view text, std::FILE* out = stdout);
void print_line(std::string_view line);
/// Like std::fprintf().
[[gnu::format(printf, 2, 3)]] void print_format(std::FILE* out, const char* format, ...);

/// Prints JSON or a stored value, and a line break. A program gets the exact bytes; only a terminal gets escapes.
void print_data(std::string_view bytes);

/// Prints one line to stderr, prefixed with `command`. Returns `exit_code`: 1 for a failure, 2 for a usage error.
int print_error(std::string_view command, const std::string& text, int exit_code = 1);

}  // namespace quorate
