#pragma once
// How many file descriptors this process has open.

#include <cstdint>

namespace quorate::server {

/// Cheap from Linux 6.2 on. Older systems list them all: about 1 us for each.
[[nodiscard]] std::uint64_t count_open_descriptors();

}  // namespace quorate::server
