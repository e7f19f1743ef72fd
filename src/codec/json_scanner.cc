#include "codec/json_scanner.h"

#include <bitset>

namespace quorate::json {
namespace {

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }
bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_hex(char c) { return is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); }

/// Reads one value from the front of a text.
class Scanner {
 public:
  Scanner(std::string_view text, std::size_t max_parts) : text_(text), max_parts_(max_parts) {}

  /// Scans one JSON value. On failure, returns false and sets error().
  [[nodiscard]] bool value();
  [[nodiscard]] std::size_t size() const { return at_; }
  [[nodiscard]] const std::string& error() const { return error_; }
  void skip_space() {
    while (at_ < text_.size() && is_space(text_[at_])) {
      ++at_;
    }
  }

 private:
  [[nodiscard]] bool scalar();
  [[nodiscard]] bool string();
  [[nodiscard]] bool number();
  [[nodiscard]] bool digits(std::string_view where);
  [[nodiscard]] bool word(std::string_view word);
  [[nodiscard]] bool key();
  /// Advances from one value to the next, closing any objects and arrays that end. Returns false on error.
  [[nodiscard]] bool go_on();
  [[nodiscard]] bool is_at(char c) const { return at_ < text_.size() && text_[at_] == c; }
  [[nodiscard]] bool fail(std::string_view where);

  std::string_view text_;
  std::size_t max_parts_;
  std::size_t at_ = 0;
  std::size_t parts_ = 0;
  std::size_t depth_ = 0;
  std::bitset<kMaxDepth> is_object_;  ///< for each open nesting level: true for an object, false for an array
  bool wants_value_ = true;
  std::string error_;
};

bool Scanner::fail(std::string_view where) {
  if (at_ >= text_.size()) {
    error_ = "unexpected EOF";
    return false;
  }
  const char c = text_[at_];
  error_ = "invalid character ";
  if (c == '\'' || c == '"') {
    error_ += c == '"' ? "'\"'" : "'\\''";
  } else if (c >= 0x20 && c < 0x7F) {
    error_.append("'").append(1, c).append("'");
  } else {
    constexpr std::string_view kHex = "0123456789abcdef";
    const auto byte = static_cast<unsigned char>(c);
    error_.append("'\\x").append(1, kHex[byte >> 4U]).append(1, kHex[byte & 15U]).append("'");
  }
  error_.append(" ").append(where);
  return false;
}

bool Scanner::digits(std::string_view where) {
  if (at_ >= text_.size() || !is_digit(text_[at_])) {
    return fail(where);
  }
  while (at_ < text_.size() && is_digit(text_[at_])) {
    ++at_;
  }
  return true;
}

bool Scanner::number() {
  at_ += is_at('-') ? 1 : 0;
  if (is_at('0')) {
    ++at_;
  } else if (!digits("in numeric literal")) {
    return false;
  }
  if (is_at('.')) {
    ++at_;
    if (!digits("after decimal point in numeric literal")) {
      return false;
    }
  }
  if (is_at('e') || is_at('E')) {
    ++at_;
    at_ += is_at('-') || is_at('+') ? 1 : 0;
    return digits("in exponent of numeric literal");
  }
  return true;
}

bool Scanner::word(std::string_view word) {
  for (const char c : word) {
    if (!is_at(c)) {
      return fail("in literal " + std::string(word) + " (expecting '" + c + "')");
    }
    ++at_;
  }
  return true;
}

bool Scanner::string() {
  ++at_;
  while (at_ < text_.size() && text_[at_] != '"') {
    if (static_cast<unsigned char>(text_[at_]) < 0x20) {
      return fail("in string literal");
    }
    if (text_[at_++] != '\\') {
      continue;
    }
    constexpr std::string_view kEscapes = "\"\\/bfnrtu";
    if (at_ >= text_.size() || kEscapes.find(text_[at_]) == std::string_view::npos) {
      return fail("in string escape code");
    }
    if (text_[at_++] == 'u') {
      for (int i = 0; i < 4; ++i, ++at_) {
        if (at_ >= text_.size() || !is_hex(text_[at_])) {
          return fail("in \\u hexadecimal character escape");
        }
      }
    }
  }
  if (at_ >= text_.size()) {
    return fail({});
  }
  ++at_;
  return true;
}

bool Scanner::scalar() {
  if (at_ >= text_.size()) {
    return fail({});
  }
  const char c = text_[at_];
  if (c == '"') {
    return string();
  }
  if (c == '-' || is_digit(c)) {
    return number();
  }
  if (c == 't') {
    return word("true");
  }
  if (c == 'f') {
    return word("false");
  }
  if (c == 'n') {
    return word("null");
  }
  return fail("looking for beginning of value");
}

bool Scanner::key() {
  skip_space();
  if (!is_at('"')) {
    return fail("looking for beginning of object key string");
  }
  if (!string()) {
    return false;
  }
  skip_space();
  if (!is_at(':')) {
    return fail("after object key");
  }
  ++at_;
  return true;
}

bool Scanner::go_on() {
  while (depth_ > 0) {
    skip_space();
    const bool in_object = is_object_[depth_ - 1];
    if (is_at(',')) {
      ++at_;
      wants_value_ = true;
      return !in_object || key();
    }
    if (!is_at(in_object ? '}' : ']')) {
      return fail(in_object ? "after object key:value pair" : "after array element");
    }
    ++at_;
    --depth_;
  }
  wants_value_ = false;
  return true;
}

bool Scanner::value() {
  while (wants_value_) {
    skip_space();
    if (++parts_ > max_parts_) {
      error_ = "quorate: the request has more than " + std::to_string(max_parts_) + " JSON values";
      return false;
    }
    if (!is_at('{') && !is_at('[')) {
      if (!scalar() || !go_on()) {
        return false;
      }
      continue;
    }
    if (depth_ == kMaxDepth) {
      error_ = "exceeded max depth";
      return false;
    }
    const bool is_object = is_at('{');
    is_object_[depth_++] = is_object;
    ++at_;
    skip_space();
    if (is_at(is_object ? '}' : ']')) {
      ++at_;
      --depth_;
      if (!go_on()) {
        return false;
      }
    } else if (is_object && !key()) {
      return false;
    }
  }
  return true;
}

}  // namespace

std::optional<ScannedValue> next_value(std::string_view& rest, std::size_t max_parts) {
  Scanner scanner(rest, max_parts);
  scanner.skip_space();
  const std::size_t begin = scanner.size();
  if (begin == rest.size()) {
    return std::nullopt;
  }
  if (!scanner.value()) {
    return ScannedValue{.error = scanner.error()};
  }
  const std::string_view text = rest.substr(begin, scanner.size() - begin);
  rest.remove_prefix(scanner.size());
  return ScannedValue{.text = text};
}

}  // namespace quorate::json
