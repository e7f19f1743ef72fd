#pragma once
// Lists in the values of HTTP headers, such as "keep-alive, Upgrade" (RFC 9110, 5.6.1). Pure.

#include <algorithm>
#include <string_view>
#include <vector>

namespace quorate::rpc {

/// The items that are not empty, without the space around them.
[[nodiscard]] inline std::vector<std::string_view> items_of(std::string_view list, char separator) {
  std::vector<std::string_view> items;
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(list.size(), item.size() + 1));
    if (const std::size_t first = item.find_first_not_of(" \t"); first != std::string_view::npos) {
      items.push_back(item.substr(first, item.find_last_not_of(" \t") + 1 - first));
    }
  }
  return items;
}

/// Capital and small letters are the same.
[[nodiscard]] inline bool is_same_word(std::string_view a, std::string_view b) {
  const auto small = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::equal(a, b, {}, small, small);
}

}  // namespace quorate::rpc
