#pragma once
// Reads a JSON document:
//
//   const Result<json::Value> member = json::parse(text);
//   const std::optional<std::string> name = (*member)["name"].string();
//
// A Value is a view of the text, which must outlive it. No tree is built, so each lookup scans the value again.
// Asking for the wrong type is no error: the result is nullopt, an empty list, or a missing value.
// Pure. Source: RFC 8259.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace quorate::json {

class Value {
 public:
  /// A missing value.
  Value() = default;

  [[nodiscard]] bool is_missing() const { return text_.empty(); }
  [[nodiscard]] bool is_object() const { return text_.starts_with('{'); }
  /// The value as it is written. Convert a number with parse_number() or std::from_chars().
  [[nodiscard]] std::string_view text() const { return text_; }

  [[nodiscard]] std::optional<bool> boolean() const;
  /// In UTF-8. The escape of an unpaired surrogate becomes U+FFFD, as in Go.
  [[nodiscard]] std::optional<std::string> string() const;
  [[nodiscard]] std::vector<Value> elements() const;
  /// The names and values of an object, in the order of the text.
  [[nodiscard]] std::vector<std::pair<std::string, Value>> members() const;
  /// If a name occurs several times, the last one wins.
  [[nodiscard]] Value operator[](std::string_view name) const;

 private:
  friend Result<Value> parse(std::string_view text);

  explicit Value(std::string_view text) : text_(text) {}
  /// The elements of an array, or the alternating names and values of an object.
  [[nodiscard]] std::vector<Value> children() const;

  std::string_view text_;  ///< valid JSON without surrounding whitespace, or empty
};

/// Fails unless `text` is exactly one value, which is at most kMaxDepth deep (json_scanner.h).
[[nodiscard]] Result<Value> parse(std::string_view text);

}  // namespace quorate::json
