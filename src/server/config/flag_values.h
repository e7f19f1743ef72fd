#pragma once
// The spelling of each type of value, for the server and all commands, and the errors for invalid values. URLs are in
// url.h. A parser returns nullopt for any text that it does not document. Pure functions.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::server {

/// Returns "--flag=value", for error messages.
[[nodiscard]] std::string format_flag(std::string_view flag, std::string_view value);
[[nodiscard]] std::unexpected<Error> bad_value(std::string_view flag, std::string_view value,
                                               std::string_view expected);

/// The words of Go's strconv.ParseBool and of YAML 1.1, in any letter case: true, t, 1, yes, y, on, and their
/// opposites.
[[nodiscard]] std::optional<bool> parse_bool(std::string_view text);
/// A number that is not negative: "8000000000", "8_000_000_000", "8e9", "8e+09", "1.5e3" or "0x10". A leading zero does
/// not mean octal.
[[nodiscard]] std::optional<std::uint64_t> parse_whole_number(std::string_view text);
/// Bytes: a whole number, or a number with a unit. KiB, MiB, GiB and TiB are powers of 1024; kB, MB, GB and TB are
/// powers of 1000. As in Kubernetes, the B may be left out: "512Mi", "1.5 GiB", "2G".
[[nodiscard]] std::optional<std::uint64_t> parse_size(std::string_view text);
/// Like Go's time.ParseDuration, but not negative, and also in days of 24 hours: "1h30m", "1.5s", "100ms", "7d". "0"
/// needs no unit.
[[nodiscard]] std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);
/// Milliseconds since 1970, from a date, a time and a zone: "2027-01-04T12:00:00Z", "2027-01-04 13:00:00.25+01:00",
/// "2027-01-04T13:00+0100" or "2027-01-04 12:00:00 UTC". A time without a zone is ambiguous, and so refused.
[[nodiscard]] std::optional<std::int64_t> parse_unix_ms(std::string_view text);

/// Formats a duration as Go does: "1.5s", "300ms", "1m0s".
[[nodiscard]] std::string duration_text(std::chrono::nanoseconds duration);
/// True if `text` has only digits.
[[nodiscard]] bool is_whole_number(std::string_view text);

}  // namespace quorate::server
