#include "base/quoting.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

#include "base/text.h"

namespace quorate {
namespace {

bool is_shown_as_text(std::uint32_t code_point) {
  const auto is_in = [code_point](std::uint32_t first, std::uint32_t last) {
    return code_point >= first && code_point <= last;
  };
  const bool is_control = code_point < 0x20 || is_in(0x7F, 0x9F);
  const bool breaks_or_reorders_line = is_in(0x2028, 0x202E) || is_in(0x2066, 0x2069);
  const bool is_character = !is_in(0xD800, 0xDFFF) && code_point <= 0x10FFFF;
  return is_character && !is_control && !breaks_or_reorders_line;
}

/// The length of the first character of `text`, which is not empty. Returns 0 if the first byte must be escaped.
std::size_t printable_character_bytes(std::string_view text) {
  constexpr std::array<std::uint32_t, 5> kMinCodePointOfLength{0, 0, 0x80, 0x800, 0x10000};  // RFC 3629, section 3
  const auto first = static_cast<std::uint8_t>(text.front());
  if (first < 0x80) {
    return is_shown_as_text(first) ? 1 : 0;
  }
  const auto length = static_cast<std::size_t>(std::countl_one(first));
  if (length < 2 || length > 4 || length > text.size()) {
    return 0;
  }
  std::uint32_t code_point = first & (0x7FU >> length);
  for (const char c : text.substr(1, length - 1)) {
    const auto byte = static_cast<std::uint8_t>(c);
    if (std::countl_one(byte) != 1) {
      return 0;
    }
    code_point = code_point << 6U | (byte & 0x3FU);
  }
  return code_point >= kMinCodePointOfLength[length] && is_shown_as_text(code_point) ? length : 0;
}

bool is_plain_in_shell(char c) {
  constexpr std::string_view kPunctuation = "%+,-./:=@_";
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || kPunctuation.contains(c);
}

}  // namespace

std::string shell_word(std::string_view text) {
  // zsh replaces a word such as =ls by the path of that program.
  if (!text.empty() && !text.starts_with('=') && std::ranges::all_of(text, is_plain_in_shell)) {
    return std::string(text);
  }
  const bool needs_escapes = terminal_text(text) != text;
  std::string inner;
  for (const char c : text) {
    if (needs_escapes && (c == '\'' || c == '\\')) {
      // Not \', at which a shell without $'...' would end the quotes.
      inner += "\\x" + bytes_to_hex({&c, 1});
    } else if (c == '\'') {
      inner += "'\\''";
    } else {
      inner += c;
    }
  }
  return needs_escapes ? "$'" + terminal_text(inner) + "'" : "'" + inner + "'";
}

std::string terminal_text(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::size_t length = printable_character_bytes(text);
    if (length == 0) {
      shown += "\\x" + bytes_to_hex(text.substr(0, 1));
    } else {
      shown += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return shown;
}

}  // namespace quorate
