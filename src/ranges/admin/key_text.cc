#include "ranges/admin/key_text.h"

#include "base/text.h"

namespace quorate::ranges {

std::string key_text(ByteView key) {
  std::string text;
  for (const char byte : key) {
    if (byte > ' ' && byte <= '~' && byte != '\\') {
      text += byte;
    } else {
      text += "\\x" + bytes_to_hex({&byte, 1});
    }
  }
  return text;
}

std::optional<std::string> parse_key_text(std::string_view text) {
  std::string key;
  while (!text.empty()) {
    const bool is_escape = text.front() == '\\';
    std::string byte;
    if (!is_escape) {
      byte = std::string(1, text.front());
    } else if (text.starts_with("\\x")) {
      byte = bytes_from_hex(text.substr(2, 2));
    }
    if (byte.empty()) {
      return std::nullopt;
    }
    key += byte;
    text.remove_prefix(is_escape ? 4 : 1);
  }
  return key;
}

std::string age_text(std::uint64_t time_ms) {
  const std::uint64_t seconds = time_ms / 1000;
  if (seconds < 120) {
    return std::to_string(seconds) + " s";
  }
  if (seconds < 7200) {
    return std::to_string(seconds / 60) + " min";
  }
  return std::to_string(seconds / 3600) + " h";
}

/// Returns the keys that split the keys with `prefix` into `parts` equal intervals. Key i is `prefix` followed by the
/// digits of the fraction i / parts, with enough digits that the intervals differ by less than 1 %.
std::vector<std::string> even_keys(ByteView prefix, std::uint32_t parts, Alphabet alphabet) {
  const std::uint64_t base = alphabet == Alphabet::digits ? 10 : 256;
  const std::uint64_t zero = alphabet == Alphabet::digits ? '0' : 0;
  std::vector<std::string> keys;
  for (std::uint32_t i = 1; i < parts; ++i) {
    std::string& key = keys.emplace_back(prefix);
    for (std::uint64_t rest = i, scale = 1; rest != 0 && scale < 100ULL * parts; scale *= base) {
      key += static_cast<char>(zero + rest * base / parts);
      rest = rest * base % parts;
    }
  }
  return keys;
}

}  // namespace quorate::ranges
