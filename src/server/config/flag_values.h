#pragma once
// Parses and formats flag values, and builds the errors for invalid ones. Pure functions.

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::server {

/// Returns "--flag=value", for error messages.
[[nodiscard]] std::string format_flag(std::string_view flag, std::string_view value);
[[nodiscard]] std::unexpected<Error> bad_value(std::string_view flag, std::string_view value,
                                               std::string_view expected);

/// Like Go's strconv.ParseBool: 1, t, true and so on.
[[nodiscard]] std::optional<bool> parse_bool(std::string_view text);
/// Like Go's time.ParseDuration without a sign: "10m", "1h30m", "1.5s", "100ms"; "0" needs no unit.
[[nodiscard]] std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);
/// Formats a duration as Go does: "1.5s", "300ms", "1m0s".
[[nodiscard]] std::string duration_text(std::chrono::nanoseconds duration);
/// True if `text` has only digits.
[[nodiscard]] bool is_whole_number(std::string_view text);

}  // namespace quorate::server
