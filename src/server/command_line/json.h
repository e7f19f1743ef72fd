#pragma once
// JSON that commands print with `-w json`.

#include <string>
#include <string_view>
#include <vector>

#include "codec/json_text.h"

namespace quorate::json {

[[nodiscard]] inline std::string text(std::string_view value) { return codec::json_text(value); }

/// Hexadecimal digits, for bytes that need not be text.
[[nodiscard]] inline std::string hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string digits;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    digits += kDigits[byte >> 4U];
    digits += kDigits[byte & 15U];
  }
  return digits;
}

[[nodiscard]] inline std::string boolean(bool value) { return value ? "true" : "false"; }

/// `values` must be JSON.
[[nodiscard]] inline std::string list(const std::vector<std::string>& values) {
  std::string all;
  for (const std::string& value : values) {
    all += (all.empty() ? "" : ",") + value;
  }
  return "[" + all + "]";
}

[[nodiscard]] inline std::string texts(const std::vector<std::string>& values) {
  std::vector<std::string> quoted;
  for (const std::string& value : values) {
    quoted.push_back(text(value));
  }
  return list(quoted);
}

class Object {
 public:
  /// `value` must be JSON.
  Object& add(std::string_view name, std::string_view value) {
    fields_ += (fields_.empty() ? "" : ",") + text(name) + ":" + std::string(value);
    return *this;
  }
  [[nodiscard]] std::string done() const { return "{" + fields_ + "}"; }

 private:
  std::string fields_;
};

}  // namespace quorate::json
