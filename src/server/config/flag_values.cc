#include "server/config/flag_values.h"

#include <algorithm>
#include <array>
#include <charconv>

namespace quorate::server {

std::string format_flag(std::string_view flag, std::string_view value) {
  return "--" + std::string(flag) + "=" + std::string(value);
}

std::unexpected<Error> bad_value(std::string_view flag, std::string_view value, std::string_view expected) {
  return fail(ErrorCode::invalid, format_flag(flag, value) + ": " + std::string(expected));
}

std::optional<bool> parse_bool(std::string_view text) {
  static constexpr std::array<std::string_view, 6> kTrue{"1", "t", "T", "true", "TRUE", "True"};
  static constexpr std::array<std::string_view, 6> kFalse{"0", "f", "F", "false", "FALSE", "False"};
  if (std::ranges::find(kTrue, text) != kTrue.end()) {
    return true;
  }
  return std::ranges::find(kFalse, text) != kFalse.end() ? std::optional(false) : std::nullopt;
}

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  static constexpr std::array<std::pair<std::string_view, double>, 6> kUnits{
      {{"ns", 1}, {"us", 1e3}, {"ms", 1e6}, {"s", 1e9}, {"m", 60e9}, {"h", 3600e9}}};
  constexpr double kLongest = 9e18;  // the range of 64-bit nanoseconds, 292 years
  if (text == "0") {
    return std::chrono::nanoseconds(0);
  }
  double total = 0;
  while (!text.empty()) {
    double amount = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), amount, std::chars_format::fixed);
    if (error != std::errc() || !(amount >= 0)) {
      return std::nullopt;
    }
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    const std::string_view unit = text.substr(0, text.find_first_of("0123456789."));
    const auto* known = std::ranges::find(kUnits, unit, &std::pair<std::string_view, double>::first);
    if (known == kUnits.end()) {
      return std::nullopt;
    }
    total += amount * known->second;
    text.remove_prefix(unit.size());
    if (text.empty()) {
      return total > kLongest ? std::nullopt
                              : std::optional(std::chrono::nanoseconds(static_cast<std::int64_t>(total)));
    }
  }
  return std::nullopt;
}

std::string duration_text(std::chrono::nanoseconds duration) {
  const std::int64_t count = duration.count();
  const auto decimal = [](std::int64_t value, std::int64_t unit, std::string_view name) {
    std::string fraction = std::to_string(unit + value % unit).substr(1);
    fraction.resize(fraction.find_last_not_of('0') + 1);
    return std::to_string(value / unit) + (fraction.empty() ? "" : "." + fraction) + std::string(name);
  };
  if (count < 1'000) {
    return count == 0 ? "0s" : std::to_string(count) + "ns";
  }
  if (count < 1'000'000) {
    return decimal(count, 1'000, "µs");
  }
  if (count < 1'000'000'000) {
    return decimal(count, 1'000'000, "ms");
  }
  const std::int64_t minutes = count / 60'000'000'000;
  const std::string hours_text = minutes < 60 ? "" : std::to_string(minutes / 60) + "h";
  const std::string minutes_text = minutes == 0 ? "" : std::to_string(minutes % 60) + "m";
  return hours_text + minutes_text + decimal(count % 60'000'000'000, 1'000'000'000, "s");
}

bool is_whole_number(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

}  // namespace quorate::server
