#pragma once
// How the commands write to the terminal.

#include <cstdio>
#include <string>
#include <string_view>

#include "base/name_list.h"

namespace quorate {

inline void print_line(std::string_view line) {
  std::fwrite(line.data(), 1, line.size(), stdout);
  std::fputc('\n', stdout);
}

/// One line on stderr. `command`: "quorate member". Returns the exit code: 1 for a failure, 2 for wrong arguments.
inline int print_error(std::string_view command, const std::string& text, int exit_code = 1) {
  std::fprintf(stderr, "%s: %s\n", std::string(command).c_str(), text.c_str());
  return exit_code;
}

}  // namespace quorate
