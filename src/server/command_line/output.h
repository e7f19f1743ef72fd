#pragma once
// How the commands write to the terminal.

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

inline void print_line(std::string_view line) {
  std::fwrite(line.data(), 1, line.size(), stdout);
  std::fputc('\n', stdout);
}

/// "n1", "n1 and n2", "n1, n2 and n3"
[[nodiscard]] inline std::string list_of_names(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  }
  return text;
}

/// The same for members, which a cluster keeps in the order of their ids.
[[nodiscard]] inline std::string list_of_members(std::vector<std::string> names) {
  std::ranges::sort(names);
  return list_of_names(names);
}

/// One line on stderr. `command`: "quorate member". Returns the exit code: 1 for a failure, 2 for wrong arguments.
inline int complain(std::string_view command, const std::string& text, int exit_code = 1) {
  std::fprintf(stderr, "%s: %s\n", std::string(command).c_str(), text.c_str());
  return exit_code;
}

}  // namespace quorate
