#pragma once
// Formats a list of names for use in a sentence.

#include <algorithm>
#include <string>
#include <vector>

namespace quorate {

/// Returns "n1", "n1 and n2", or "n1, n2 and n3".
[[nodiscard]] inline std::string list_of_names(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) {
      text += i + 1 == names.size() ? " and " : ", ";
    }
    text += names[i];
  }
  return text;
}

/// Like list_of_names(), but sorts the names first, because a cluster orders its members by id, not by name.
[[nodiscard]] inline std::string list_of_members(std::vector<std::string> names) {
  std::ranges::sort(names);
  return list_of_names(names);
}

}  // namespace quorate
