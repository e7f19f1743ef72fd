#pragma once
// Terminal output helpers for commands.

#include <cstdio>
#include <string>
#include <string_view>

#include "base/name_list.h"

namespace quorate {

inline void print_line(std::string_view line) {
  std::fwrite(line.data(), 1, line.size(), stdout);
  std::fputc('\n', stdout);
}

/// Prints one line to stderr, prefixed with `command`. Returns `exit_code`: 1 for a failure, 2 for a usage error.
inline int print_error(std::string_view command, const std::string& text, int exit_code = 1) {
  std::fprintf(stderr, "%s: %s\n", std::string(command).c_str(), text.c_str());
  return exit_code;
}

}  // namespace quorate
