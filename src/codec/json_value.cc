#include "codec/json_value.h"

#include <cstddef>
#include <cstdint>

#include "base/text.h"
#include "codec/json_scanner.h"

namespace quorate::json {
namespace {

constexpr std::string_view kWhitespace = " \t\r\n";
constexpr std::size_t kAnyNumberOfParts = SIZE_MAX;

/// Consumes one escape `\uXXXX`, or two that form a surrogate pair.
std::uint32_t take_code_point(std::string_view& rest) {
  constexpr std::size_t kEscapeSize = 6;
  constexpr std::uint32_t kHigh = 0xD800;
  constexpr std::uint32_t kLow = 0xDC00;
  constexpr std::uint32_t kEndOfSurrogates = 0xE000;
  constexpr std::uint32_t kReplacement = 0xFFFD;
  const auto peek = [&rest] {
    return rest.starts_with("\\u") ? parse_number<std::uint32_t>(rest.substr(2, 4), 16).value_or(0) : 0;
  };
  const std::uint32_t first = peek();
  rest.remove_prefix(kEscapeSize);
  if (first < kHigh || first >= kEndOfSurrogates) {
    return first;
  }
  const std::uint32_t second = peek();
  if (first >= kLow || second < kLow || second >= kEndOfSurrogates) {
    return kReplacement;
  }
  rest.remove_prefix(kEscapeSize);
  return 0x10000 + ((first - kHigh) << 10U) + (second - kLow);
}

char unescaped(char letter) {
  switch (letter) {
    case 'b': return '\b';
    case 'f': return '\f';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    default: return letter;
  }
}

}  // namespace

Result<Value> parse(std::string_view text) {
  const std::optional<ScannedValue> value = next_value(text, kAnyNumberOfParts);
  if (!value) {
    return fail(ErrorCode::invalid, "unexpected EOF");
  }
  if (!value->error.empty()) {
    return fail(ErrorCode::invalid, value->error);
  }
  if (!trim(text, kWhitespace).empty()) {
    return fail(ErrorCode::invalid, "invalid character after top-level value");
  }
  return Value(value->text);
}

std::optional<bool> Value::boolean() const {
  return text_ == "true" || text_ == "false" ? std::optional(text_ == "true") : std::nullopt;
}

std::optional<std::string> Value::string() const {
  if (!text_.starts_with('"')) {
    return std::nullopt;
  }
  std::string out;
  std::string_view rest = text_.substr(1, text_.size() - 2);
  while (!rest.empty()) {
    if (rest.starts_with("\\u")) {
      append_utf8(out, take_code_point(rest));
    } else if (rest.starts_with('\\')) {
      out += unescaped(rest[1]);
      rest.remove_prefix(2);
    } else {
      out += rest.front();
      rest.remove_prefix(1);
    }
  }
  return out;
}

std::vector<Value> Value::children() const {
  std::vector<Value> found;
  std::string_view rest = text_.substr(1, text_.size() - 2);
  while (const std::optional<ScannedValue> child = next_value(rest, kAnyNumberOfParts)) {
    found.push_back(Value(child->text));
    rest = trim(rest, kWhitespace);
    if (!rest.empty()) {
      rest.remove_prefix(1);  // a comma or a colon
    }
  }
  return found;
}

std::vector<Value> Value::elements() const { return text_.starts_with('[') ? children() : std::vector<Value>(); }

std::vector<std::pair<std::string, Value>> Value::members() const {
  const std::vector<Value> parts = is_object() ? children() : std::vector<Value>();
  std::vector<std::pair<std::string, Value>> found;
  for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
    found.emplace_back(parts[i].string().value_or(""), parts[i + 1]);
  }
  return found;
}

Value Value::operator[](std::string_view name) const {
  Value found;
  for (const auto& [key, value] : members()) {
    if (key == name) {
      found = value;
    }
  }
  return found;
}

}  // namespace quorate::json
