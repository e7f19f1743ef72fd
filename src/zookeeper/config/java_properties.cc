#include "zookeeper/config/java_properties.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/text.h"

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kSpaces = " \t\f\r\n";

std::string_view trim(std::string_view text) {
  const std::size_t first = std::min(text.find_first_not_of(kSpaces), text.size());
  return text.substr(first, text.find_last_not_of(kSpaces) + 1 - first);
}

bool ends_with_open_backslash(std::string_view line) {
  const std::size_t last = line.find_last_not_of('\\');
  const std::size_t backslashes = line.size() - (last == std::string_view::npos ? 0 : last + 1);
  return backslashes % 2 == 1;
}

/// Removes the next logical line, including its continuation lines, from `text`, and returns it without comments.
/// `number` counts the lines that were removed.
std::string take_line(std::string_view& text, std::size_t& number) {
  std::string whole;
  bool continues = true;
  while (continues && !text.empty()) {
    ++number;
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    line.remove_suffix(line.ends_with('\r') ? 1 : 0);
    line.remove_prefix(std::min(line.find_first_not_of(kSpaces), line.size()));
    if (whole.empty() && (line.starts_with('#') || line.starts_with('!'))) {
      return {};
    }
    continues = ends_with_open_backslash(line);
    line.remove_suffix(continues ? 1 : 0);
    whole += line;
  }
  return whole;
}

char unescaped_character(char escaped) {
  if (escaped == 't') {
    return '\t';
  }
  if (escaped == 'n') {
    return '\n';
  }
  if (escaped == 'r') {
    return '\r';
  }
  return escaped == 'f' ? '\f' : escaped;
}

std::string unescape(std::string_view text) {
  constexpr std::size_t kDigits = 4;
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\' || i + 1 == text.size()) {
      plain += text[i];
      continue;
    }
    const char escaped = text[++i];
    std::uint32_t code = 0;
    const std::string_view digits = text.substr(i + 1, kDigits);
    if (escaped == 'u' && std::from_chars(digits.begin(), digits.end(), code, 16).ptr == digits.begin() + kDigits) {
      append_utf8(plain, code);
      i += kDigits;
    } else {
      plain += unescaped_character(escaped);
    }
  }
  return plain;
}

/// The position of the first separator that is not escaped.
std::size_t end_of_key(std::string_view line) {
  std::size_t at = 0;
  while (at < line.size() && std::string_view("=: \t\f").find(line[at]) == std::string_view::npos) {
    at += line[at] == '\\' ? 2 : 1;
  }
  return std::min(at, line.size());
}

std::string take_java_flag(std::string_view& flags, bool has_quotes) {
  std::string word;
  for (char quote = '\0'; !flags.empty() && (quote != '\0' || !kSpaces.contains(flags.front()));
       flags.remove_prefix(1)) {
    const char letter = flags.front();
    if (letter == quote) {
      quote = '\0';
    } else if (has_quotes && quote == '\0' && (letter == '"' || letter == '\'')) {
      quote = letter;
    } else {
      word += letter;
    }
  }
  return word;
}

}  // namespace

Properties parse_properties(std::string_view text) { return parse_sourced_properties(text, "").values; }

SourcedProperties parse_sourced_properties(std::string_view text, const std::string& path) {
  SourcedProperties properties;
  for (std::size_t number = 0; !text.empty();) {
    const std::string source = path + ", line " + std::to_string(number + 1);
    const std::string line = take_line(text, number);
    const std::size_t end = end_of_key(line);
    if (end == 0) {
      continue;
    }
    std::string_view value = trim(std::string_view(line).substr(end));
    if (value.starts_with('=') || value.starts_with(':')) {
      value = trim(value.substr(1));
    }
    properties.set(std::string(trim(unescape(line.substr(0, end)))), std::string(trim(unescape(value))), source);
  }
  return properties;
}

Properties parse_java_flags(std::string_view flags, bool has_quotes) {
  Properties properties;
  while (!(flags = trim(flags)).empty()) {
    const std::string whole = take_java_flag(flags, has_quotes);
    std::string_view word = whole;
    if (word.starts_with("-D")) {
      word.remove_prefix(2);
      const std::size_t equals = std::min(word.find('='), word.size());
      properties[std::string(word.substr(0, equals))] = word.substr(std::min(equals + 1, word.size()));
    }
  }
  return properties;
}

std::optional<std::int64_t> java_integer(std::string_view text) {
  constexpr int kOctal = 8;
  constexpr int kDecimal = 10;
  constexpr int kHexadecimal = 16;
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative || text.starts_with('+') ? 1 : 0);
  int base = text.size() > 1 && text.starts_with('0') ? kOctal : kDecimal;
  for (const std::string_view prefix : {"0x", "0X", "#"}) {
    if (text.starts_with(prefix)) {
      text.remove_prefix(prefix.size());
      base = kHexadecimal;
    }
  }
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  const bool is_number = error == std::errc() && end == text.data() + text.size() && !text.starts_with('-');
  if (!is_number) {
    return std::nullopt;
  }
  return is_negative ? -number : number;
}

}  // namespace quorate::zookeeper
