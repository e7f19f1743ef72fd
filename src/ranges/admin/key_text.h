#pragma once
// Formats and parses keys for operators, and formats durations. Pure functions.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace quorate::ranges {

/// Printable ASCII is unchanged. A backslash, a space and all other bytes become \xNN.
[[nodiscard]] std::string key_text(ByteView key);
/// The inverse of key_text(). Returns nullopt if a backslash does not begin \xNN.
[[nodiscard]] std::optional<std::string> parse_key_text(std::string_view text);

/// Formats a duration as "45 s", "12 min" or "30 h", rounded down.
[[nodiscard]] std::string age_text(std::uint64_t time_ms);

enum class Alphabet : std::uint8_t { bytes, digits };
/// Returns `parts` - 1 ascending split keys that divide the key interval under `prefix` evenly. `parts` must not exceed
/// 10,000,000.
[[nodiscard]] std::vector<std::string> even_keys(ByteView prefix, std::uint32_t parts, Alphabet alphabet);

}  // namespace quorate::ranges
