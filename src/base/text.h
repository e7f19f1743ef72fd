#pragma once
// Splits, joins and compares ASCII text, and converts numbers. Pure functions; none depends on the locale.

#include <charconv>
#include <concepts>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Splits `text` at each separator. The parts are views into `text`. An empty text gives no parts, and a trailing
/// separator adds no empty part.
[[nodiscard]] std::vector<std::string_view> split(std::string_view text, char separator);
/// Like split(), but trims spaces and tabs from each part, and leaves out empty parts.
[[nodiscard]] std::vector<std::string_view> split_items(std::string_view list, char separator = ',');
[[nodiscard]] inline std::vector<std::string> copies_of(const std::vector<std::string_view>& parts) {
  return {parts.begin(), parts.end()};
}
[[nodiscard]] std::string_view trim(std::string_view text, std::string_view spaces = " \t");
[[nodiscard]] std::string lower_case(std::string_view text);
/// Compares two texts, ignoring case.
[[nodiscard]] bool equals_ignore_case(std::string_view one, std::string_view other);

/// Joins the items with `separator` between them. `text_of` converts an item to text.
template <class Items, class TextOf = std::identity>
[[nodiscard]] std::string join(const Items& items, std::string_view separator, TextOf text_of = {}) {
  std::string text;
  for (std::string_view before; const auto& item : items) {
    text.append(before).append(std::invoke(text_of, item));
    before = separator;
  }
  return text;
}

/// Returns nullopt unless the whole text is a number that fits into the type.
template <std::integral Number = std::uint64_t>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

/// Formats a value that is not negative with one decimal place.
[[nodiscard]] std::string decimal_text(double value);
/// Lower-case hexadecimal without "0x" and without leading zeros, as etcd writes ids.
[[nodiscard]] std::string hex(std::uint64_t number);
/// Two hexadecimal digits for each byte.
[[nodiscard]] std::string bytes_to_hex(std::string_view bytes);
/// Decodes pairs of hexadecimal digits into bytes. Stops at the first invalid pair.
[[nodiscard]] std::string bytes_from_hex(std::string_view digits);

/// Appends a code point up to U+10FFFF.
void append_utf8(std::string& out, std::uint32_t code);

}  // namespace quorate
