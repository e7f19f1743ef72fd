#pragma once
// Makes the functions that put a flag's value into the options. Each checks the value, and its error names the flag.

#include <algorithm>
#include <charconv>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "server/config/flag_values.h"
#include "server/config/options.h"

namespace quorate::server {

/// "a, b" as a list, without empty names.
inline std::vector<std::string> split_names(std::string_view list) {
  std::vector<std::string> names;
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
    const std::size_t first = std::min(item.find_first_not_of(' '), item.size());
    if (const std::string_view name = item.substr(first, item.find_last_not_of(' ') + 1 - first); !name.empty()) {
      names.emplace_back(name);
    }
  }
  return names;
}

inline std::string_view unit_of(std::string_view flag) {
  if (flag == "heartbeat-interval" || flag == "election-timeout") {
    return " of milliseconds";
  }
  return flag.ends_with("-bytes") ? " of bytes" : "";
}

inline auto set_text(std::string ServeOptions::* field) {
  return [field](ServeOptions& options, std::string_view value) -> Status {
    options.*field = std::string(value);
    return {};
  };
}

template <class Number>
auto set_number(std::string_view flag, Number ServeOptions::* field) {
  return [flag, field](ServeOptions& options, std::string_view value) -> Status {
    Number parsed{};
    const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), parsed);
    if (error == std::errc::result_out_of_range) {
      return bad_value(flag, value, "must be at most " + std::to_string(std::numeric_limits<Number>::max()));
    }
    if (error != std::errc() || end != value.data() + value.size()) {
      return bad_value(flag, value, "must be a whole number" + std::string(unit_of(flag)));
    }
    options.*field = parsed;
    return {};
  };
}

inline auto set_boolean(std::string_view flag, bool ServeOptions::* field) {
  return [flag, field](ServeOptions& options, std::string_view value) -> Status {
    const std::optional<bool> parsed = parse_bool(value);
    if (!parsed) {
      return bad_value(flag, value, "must be true or false");
    }
    options.*field = *parsed;
    return {};
  };
}

inline auto set_duration(std::string_view flag, std::chrono::nanoseconds ServeOptions::* field) {
  return [flag, field](ServeOptions& options, std::string_view value) -> Status {
    const auto parsed = parse_duration(value);
    if (!parsed) {
      return bad_value(flag, value, "must be a duration such as 10m, 5s or 100ms");
    }
    options.*field = *parsed;
    return {};
  };
}

/// Items separated by commas; empty ones are left out.
inline auto set_list(std::vector<std::string> ServeOptions::* field) {
  return [field](ServeOptions& options, std::string_view value) -> Status {
    options.*field = split_names(value);
    return {};
  };
}

}  // namespace quorate::server
