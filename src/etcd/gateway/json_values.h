#pragma once
// Splits a text into JSON values, and checks them strictly: protobuf's own parser accepts more than JSON, and etcd's
// gateway does not.
//
// Invariants:
//   1. A value is at most kMaxDepth deep and has at most kMaxParts parts, so that converting it takes little time.
//   2. Time is linear in the text, and memory use is constant.
// Pure. Source: RFC 8259. The error texts are those of Go's encoding/json, as in etcd.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::etcd::gateway {

inline constexpr std::size_t kMaxDepth = 100;
inline constexpr std::size_t kMaxParts = 20'000;

struct JsonValue {
  std::string_view text;  ///< the value; empty after an error
  std::string error;
};

/// Consumes the next value from the front of `rest`. Returns nullopt if only whitespace is left.
[[nodiscard]] std::optional<JsonValue> next_json_value(std::string_view& rest);

}  // namespace quorate::etcd::gateway
