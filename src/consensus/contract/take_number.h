#pragma once
// A helper for parsing the hard state from text (Protocol::parse_state).

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace quorate::consensus {

/// Removes `prefix` and the number after it from the front of `text`, and returns the number. Returns nullopt if `text`
/// does not begin that way.
[[nodiscard]] inline std::optional<std::uint64_t> take_number(std::string_view& text, std::string_view prefix) {
  std::uint64_t value = 0;
  if (!text.starts_with(prefix)) {
    return std::nullopt;
  }
  const std::string_view digits = text.substr(prefix.size());
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (error != std::errc()) {
    return std::nullopt;
  }
  text = digits.substr(static_cast<std::size_t>(end - digits.data()));
  return value;
}

}  // namespace quorate::consensus
