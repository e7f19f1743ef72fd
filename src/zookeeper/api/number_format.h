#pragma once
// Formats numbers as ZooKeeper's tools expect them. Pure functions.

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>

#include "base/text.h"
#include "base/time.h"

namespace quorate::zookeeper {

[[nodiscard]] inline std::string in_hex(std::uint64_t value) { return "0x" + hex(value); }

[[nodiscard]] inline std::string in_hex(std::int64_t value) { return in_hex(static_cast<std::uint64_t>(value)); }

/// Formats like ZooKeeper: rounded to four decimal places, without trailing zeros, but with at least one decimal.
[[nodiscard]] inline std::string as_decimal(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.4f", value);
  std::string trimmed = text;
  while (trimmed.ends_with('0') && trimmed[trimmed.size() - 2] != '.') {
    trimmed.pop_back();
  }
  return trimmed;
}

[[nodiscard]] inline std::int64_t in_ms(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

}  // namespace quorate::zookeeper
