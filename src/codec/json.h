#pragma once
// Writes JSON. Every function returns a complete JSON value. Pure.

#include <concepts>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"

namespace quorate::json {

/// A quoted and escaped string. Bytes above 0x7F are not escaped.
[[nodiscard]] inline std::string text(std::string_view value) {
  std::string quoted = "\"";
  for (const char c : value) {
    if (c == '"' || c == '\\') {
      quoted += {'\\', c};
    } else if (c == '\n') {
      quoted += "\\n";
    } else if (c == '\t') {
      quoted += "\\t";
    } else if (static_cast<unsigned char>(c) < 0x20) {
      quoted += "\\u00" + bytes_to_hex({&c, 1});
    } else {
      quoted += c;
    }
  }
  return quoted + '"';
}

/// A string of printable ASCII for bytes that a client chose, so that they cannot disturb a parser or a terminal. Other
/// bytes and the backslash become `\xNN`. A long value is cut, and ends with `\...` and its size.
[[nodiscard]] inline std::string untrusted(std::string_view value) {
  constexpr std::size_t kMaxShownBytes = 1024;
  std::string shown;
  for (const char c : value.substr(0, kMaxShownBytes)) {
    if (c >= ' ' && c <= '~' && c != '\\') {
      shown += c;
    } else {
      shown += "\\x" + bytes_to_hex({&c, 1});
    }
  }
  if (value.size() > kMaxShownBytes) {
    shown += "\\...(" + std::to_string(value.size()) + " bytes)";
  }
  return text(shown);
}

[[nodiscard]] inline std::string boolean(bool value) { return value ? "true" : "false"; }

/// Returns a JSON array. Each element of `values` must already be valid JSON.
[[nodiscard]] inline std::string list(const std::vector<std::string>& values) { return "[" + join(values, ",") + "]"; }

/// Returns a JSON array of the items. `as_json` converts an item to JSON.
template <class Items, class AsJson>
[[nodiscard]] std::string list(const Items& items, AsJson as_json) {
  return "[" + join(items, ",", as_json) + "]";
}

template <class Texts = std::vector<std::string>>
[[nodiscard]] std::string texts(const Texts& values) {
  return list(values, text);
}

/// Builds a JSON object. The fields appear in the order in which they were added.
class Object {
 public:
  /// Adds a field. `value` must already be valid JSON.
  Object& add(std::string_view name, std::string_view value) {
    fields_.append(fields_.empty() ? "" : ",").append(json::text(name)).append(":").append(value);
    return *this;
  }
  Object& add_all(const Object& other) {
    fields_.append(fields_.empty() || other.fields_.empty() ? "" : ",").append(other.fields_);
    return *this;
  }
  Object& untrusted(std::string_view name, std::string_view value) { return add(name, json::untrusted(value)); }
  Object& text(std::string_view name, std::string_view value) { return add(name, json::text(value)); }
  Object& flag(std::string_view name, bool value) { return add(name, boolean(value)); }
  Object& number(std::string_view name, std::integral auto value) { return add(name, std::to_string(value)); }

  [[nodiscard]] std::string done() const { return "{" + fields_ + "}"; }

 private:
  std::string fields_;
};

}  // namespace quorate::json
