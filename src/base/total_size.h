#pragma once
// The size of a message that consists of several buffers.

#include <cstddef>
#include <span>

#include "base/bytes.h"

namespace quorate {

[[nodiscard]] inline std::size_t total_size(std::span<const Buffer> parts) {
  std::size_t bytes = 0;
  for (const Buffer& part : parts) {
    bytes += part.size();
  }
  return bytes;
}

}  // namespace quorate
