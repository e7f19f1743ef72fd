#include "server/config/flag_values.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <ctime>
#include <span>

#include "base/text.h"

namespace quorate::server {
namespace {

struct Unit {
  std::string_view name;
  double factor = 1;
};

std::optional<double> factor_of(std::string_view name, std::span<const Unit> units) {
  const auto found = std::ranges::find(units, name, &Unit::name);
  return found == units.end() ? std::nullopt : std::optional(found->factor);
}

/// Removes a number that is not negative from the start of `text`.
std::optional<double> take_amount(std::string_view& text, std::chars_format format) {
  double amount = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), amount, format);
  if (error != std::errc() || text.starts_with('-') || !std::isfinite(amount)) {
    return std::nullopt;
  }
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return amount;
}

/// Up to this value, a double holds every whole number exactly.
constexpr double kMaxExactDouble = 0x1p53;

}  // namespace

std::string format_flag(std::string_view flag, std::string_view value) {
  return "--" + std::string(flag) + "=" + std::string(value);
}

std::unexpected<Error> bad_value(std::string_view flag, std::string_view value, std::string_view expected) {
  return fail(ErrorCode::invalid, format_flag(flag, value) + ": " + std::string(expected));
}

std::optional<bool> parse_bool(std::string_view text) {
  static constexpr std::array<std::string_view, 6> kTrue{"true", "t", "1", "yes", "y", "on"};
  static constexpr std::array<std::string_view, 6> kFalse{"false", "f", "0", "no", "n", "off"};
  const std::string word = lower_case(text);
  if (std::ranges::count(kTrue, word) > 0) {
    return true;
  }
  return std::ranges::count(kFalse, word) > 0 ? std::optional(false) : std::nullopt;
}

std::optional<std::uint64_t> parse_whole_number(std::string_view text) {
  std::string plain = lower_case(text.substr(text.starts_with('+') ? 1 : 0));
  if (plain.starts_with('_') || plain.ends_with('_')) {
    return std::nullopt;
  }
  std::erase(plain, '_');
  std::string_view rest = plain;
  if (rest.starts_with("0x")) {
    return parse_number(rest.substr(2), 16);
  }
  if (is_whole_number(rest)) {
    return parse_number(rest);
  }
  // "1.000" is one or a thousand, depending on the writer's country.
  const bool may_group_digits = !rest.contains('e') && rest.ends_with(".000");
  const std::optional<double> amount = take_amount(rest, std::chars_format::general);
  if (!amount || !rest.empty() || may_group_digits || *amount != std::floor(*amount) || *amount >= kMaxExactDouble) {
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(*amount);
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  static constexpr Unit kUnits[] = {{"", 1},     {"k", 1e3},     {"K", 1e3},     {"M", 1e6},     {"G", 1e9},
                                    {"T", 1e12}, {"Ki", 0x1p10}, {"Mi", 0x1p20}, {"Gi", 0x1p30}, {"Ti", 0x1p40}};
  if (const std::optional<std::uint64_t> bytes = parse_whole_number(text)) {
    return bytes;
  }
  const std::optional<double> amount = take_amount(text, std::chars_format::fixed);
  const std::string_view unit = trim(text);
  const std::optional<double> factor = factor_of(unit.substr(0, unit.size() - (unit.ends_with('B') ? 1 : 0)), kUnits);
  if (!amount || !factor || unit.empty() || *amount * *factor >= kMaxExactDouble) {
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(std::llround(*amount * *factor));
}

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  // Go accepts both the micro sign and the Greek letter mu.
  static constexpr Unit kUnits[] = {{"ns", 1},  {"us", 1e3}, {"\u00B5s", 1e3}, {"\u03BCs", 1e3}, {"ms", 1e6},
                                    {"s", 1e9}, {"m", 60e9}, {"h", 3600e9},    {"d", 86'400e9}};
  constexpr double kLongest = 9e18;  // the range of 64-bit nanoseconds, 292 years
  text.remove_prefix(text.starts_with('+') ? 1 : 0);
  if (text == "0") {
    return std::chrono::nanoseconds(0);
  }
  double total = 0;
  do {
    const std::optional<double> amount = take_amount(text, std::chars_format::fixed);
    const std::string_view unit = text.substr(0, text.find_first_of("0123456789."));
    const std::optional<double> factor = factor_of(unit, kUnits);
    if (!amount || !factor) {
      return std::nullopt;
    }
    total += *amount * *factor;
    text.remove_prefix(unit.size());
  } while (!text.empty());
  return total > kLongest ? std::nullopt : std::optional(std::chrono::nanoseconds(std::llround(total)));
}

std::optional<std::int64_t> parse_unix_ms(std::string_view text) {
  namespace chrono = std::chrono;
  std::string plain = lower_case(text);
  std::ranges::replace(plain, ',', '.');  // as `date -Ins` prints a fraction
  std::tm fields{};
  const char* after_minutes = ::strptime(plain.c_str(), "%Y-%m-%dt%H:%M", &fields);
  after_minutes = after_minutes != nullptr ? after_minutes : ::strptime(plain.c_str(), "%Y-%m-%d %H:%M", &fields);
  if (after_minutes == nullptr) {
    return std::nullopt;
  }
  std::string_view rest = after_minutes;
  std::optional<double> seconds = 0;
  if (rest.starts_with(':')) {
    rest.remove_prefix(1);
    seconds = take_amount(rest, std::chars_format::fixed);
  }
  const std::string zone(trim(rest) == "z" || trim(rest) == "utc" ? "+00" : rest);
  const char* const end = ::strptime(zone.c_str(), "%z", &fields);
  const chrono::year_month_day date = chrono::year(fields.tm_year + 1900) / (fields.tm_mon + 1) / fields.tm_mday;
  if (end == nullptr || *end != '\0' || !seconds || *seconds >= 61 || !date.ok() || date.year() < chrono::year(1970)) {
    return std::nullopt;
  }
  const auto minute = chrono::sys_days(date) + chrono::hours(fields.tm_hour) + chrono::minutes(fields.tm_min) -
                      chrono::seconds(fields.tm_gmtoff);
  const auto time = minute.time_since_epoch() / chrono::milliseconds(1) + std::llround(*seconds * 1e9) / 1'000'000;
  return time < 0 ? std::nullopt : std::optional<std::int64_t>(time);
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
