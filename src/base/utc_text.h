#pragma once
// Formats wall-clock times as RFC 3339. Pure.

#include <chrono>
#include <cstdint>
#include <string>

namespace quorate {

/// `Unit` is seconds, milliseconds or microseconds, and decides the digits of the fraction.
template <class Unit>
[[nodiscard]] std::string utc_text(std::chrono::sys_time<Unit> time) {
  const std::chrono::sys_days day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const auto second = static_cast<unsigned>((time - day) / std::chrono::seconds(1));
  const auto two = [](unsigned number) { return std::to_string(100 + number).substr(1); };
  std::string text = std::to_string(static_cast<int>(date.year())) + "-" + two(static_cast<unsigned>(date.month())) +
                     "-" + two(static_cast<unsigned>(date.day())) + "T" + two(second / 3600) + ":" +
                     two(second / 60 % 60) + ":" + two(second % 60);
  if constexpr (constexpr std::int64_t kPerSecond = Unit::period::den; kPerSecond > 1) {
    text += "." + std::to_string(kPerSecond + (time - day).count() % kPerSecond).substr(1);
  }
  return text + "Z";
}

/// For example "2026-02-11T20:18:00Z".
[[nodiscard]] inline std::string utc_text(std::int64_t unix_ms) {
  return utc_text(
      std::chrono::sys_seconds(std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds(unix_ms))));
}

/// For example "2026-02-11T20:18:00.250Z".
[[nodiscard]] inline std::string precise_utc_text(std::int64_t unix_ms) {
  return utc_text(std::chrono::sys_time<std::chrono::milliseconds>(std::chrono::milliseconds(unix_ms)));
}

}  // namespace quorate
