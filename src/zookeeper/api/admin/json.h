#pragma once
// Writes JSON for the admin server, value by value.

#include <concepts>
#include <string>
#include <string_view>

#include "codec/json_text.h"

namespace quorate::zookeeper {

using codec::json_text;

/// An object or a list. Items are added in order; `raw` ones are JSON already.
class JsonItems {
 public:
  JsonItems& raw(std::string_view name, std::string_view json) {
    separate();
    text_ += json_text(name) + ":";
    text_ += json;
    return *this;
  }
  JsonItems& text(std::string_view name, std::string_view value) { return raw(name, json_text(value)); }
  JsonItems& flag(std::string_view name, bool value) { return raw(name, value ? "true" : "false"); }
  JsonItems& number(std::string_view name, std::integral auto value) { return raw(name, std::to_string(value)); }
  /// Adds a value to a list.
  JsonItems& item(std::string_view json) {
    separate();
    text_ += json;
    return *this;
  }

  [[nodiscard]] std::string object() const { return "{" + text_ + "}"; }
  [[nodiscard]] std::string list() const { return "[" + text_ + "]"; }

 private:
  void separate() { text_ += text_.empty() ? "" : ","; }
  std::string text_;
};

}  // namespace quorate::zookeeper
