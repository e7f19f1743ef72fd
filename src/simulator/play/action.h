#pragma once
// Parses a user action, such as "crash n1". Pure functions.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/text.h"

namespace quorate::play {

inline constexpr std::string_view kImpossible = "This is not possible now.";

[[nodiscard]] inline std::vector<std::string> tokenize(std::string_view text) {
  return copies_of(split_items(text, ' '));
}

/// Parses a number. Returns 0 if the text is not a number.
[[nodiscard]] inline std::uint64_t number_of(std::string_view text) { return parse_number(text).value_or(0); }

/// Parses a node name such as "n1". Returns none if the text is not a node name.
[[nodiscard]] inline NodeId node_of(std::string_view text) {
  return NodeId(text.starts_with('n') ? number_of(text.substr(1)) : 0);
}

}  // namespace quorate::play
