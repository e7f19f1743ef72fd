#pragma once
// Formats wall-clock times as RFC 3339. Pure.

#include <chrono>
#include <cstdint>
#include <string>

namespace quorate {

/// For example "2026-02-11T20:18:00Z".
[[nodiscard]] inline std::string utc_text(std::int64_t unix_ms) {
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(unix_ms)};
  const std::chrono::sys_days day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const auto second = static_cast<unsigned>((time - day) / std::chrono::seconds(1));
  const auto two = [](unsigned number) { return std::to_string(100 + number).substr(1); };
  return std::to_string(static_cast<int>(date.year())) + "-" + two(static_cast<unsigned>(date.month())) + "-" +
         two(static_cast<unsigned>(date.day())) + "T" + two(second / 3600) + ":" + two(second / 60 % 60) + ":" +
         two(second % 60) + "Z";
}

/// For example "2026-02-11T20:18:00.250Z".
[[nodiscard]] inline std::string precise_utc_text(std::int64_t unix_ms) {
  std::string text = utc_text(unix_ms);
  return text.insert(text.size() - 1, "." + std::to_string(1000 + unix_ms % 1000).substr(1));
}

}  // namespace quorate
