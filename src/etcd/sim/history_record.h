#pragma once
// One line of a history file: a keyword, then name=value fields. Special bytes in values are escaped as %XX.
//
// Invariants:
//   1. A getter consumes its field, so only unknown fields remain at the end.
//   2. The first error is kept, and later getters return empty values. The reader calls wrong() once, at the end.
// Owned by the parser. It points into the line that it was created from.

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"

namespace quorate::sim {

class HistoryRecord {
 public:
  explicit HistoryRecord(std::string_view line);

  [[nodiscard]] std::string_view word() const { return word_; }

  [[nodiscard]] std::string text(std::string_view name) { return unescaped(name, take(name)); }
  [[nodiscard]] std::string optional_text(std::string_view name);
  [[nodiscard]] std::int64_t number(std::string_view name) { return parsed(name, take(name)); }
  /// Returns 0 if the field is absent.
  [[nodiscard]] std::int64_t optional_number(std::string_view name);
  [[nodiscard]] std::uint32_t index(std::string_view name) { return static_cast<std::uint32_t>(number(name)); }
  /// Reads a field that holds a time, in nanoseconds of the recorder's monotonic clock.
  [[nodiscard]] Instant instant(std::string_view name) { return Instant(std::chrono::nanoseconds(number(name))); }

  template <class Value, std::size_t kCount>
  [[nodiscard]] Value one_of(std::string_view name, const std::array<std::pair<std::string_view, Value>, kCount>& all) {
    const std::string_view raw = take(name);
    const auto found = std::ranges::find(all, raw, &std::pair<std::string_view, Value>::first);
    if (found == all.end()) {
      note("`" + std::string(name) + "` has no meaning `" + std::string(raw) + "`");
      return {};
    }
    return found->second;
  }

  void note(std::string what);
  /// The first error, or empty. An unread field is an error too.
  [[nodiscard]] std::string wrong();

 private:
  void add(std::string_view piece);
  [[nodiscard]] std::optional<std::string_view> take_if_there(std::string_view name);
  [[nodiscard]] std::string_view take(std::string_view name);
  [[nodiscard]] std::string unescaped(std::string_view name, std::string_view raw);
  [[nodiscard]] std::int64_t parsed(std::string_view name, std::string_view raw);

  std::string_view word_;
  std::vector<std::pair<std::string_view, std::string_view>> fields_;
  std::string wrong_;
};

}  // namespace quorate::sim
