#pragma once
// Formats a number of bytes for people. Pure.

#include <cstdint>
#include <string>

#include "base/text.h"

namespace quorate {

/// For example "12 B" or "1.5 MiB".
[[nodiscard]] inline std::string size_text(std::uint64_t bytes) {
  constexpr std::uint64_t kStep = 1024;
  if (bytes < kStep) {
    return std::to_string(bytes) + " B";
  }
  double size = static_cast<double>(bytes) / kStep;
  for (const char* unit : {" KiB", " MiB", " GiB"}) {
    if (size < kStep) {
      return decimal_text(size) + unit;
    }
    size /= kStep;
  }
  return decimal_text(size) + " TiB";
}

}  // namespace quorate
