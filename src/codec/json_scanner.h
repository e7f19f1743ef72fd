#pragma once
// Splits a text into JSON values, and checks them strictly: protobuf's own parser accepts more than JSON, and etcd's
// gateway does not. To read a value, use json_value.h.
//
// Invariants:
//   1. A value is at most kMaxDepth deep and has a limited number of parts, so that converting it takes little time.
//   2. Time is linear in the text, and memory use is constant.
// Pure. Source: RFC 8259. The error texts are those of Go's encoding/json, as in etcd.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::json {

inline constexpr std::size_t kMaxDepth = 100;
inline constexpr std::size_t kMaxParts = 20'000;

struct ScannedValue {
  std::string_view text;  ///< the value; empty after an error
  std::string error;
};

/// Consumes the next value from the front of `rest`. Returns nullopt if only whitespace is left.
[[nodiscard]] std::optional<ScannedValue> next_value(std::string_view& rest, std::size_t max_parts = kMaxParts);

}  // namespace quorate::json
