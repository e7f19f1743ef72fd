#pragma once
// Counts the open file descriptors of this process.

#include <cstdint>

namespace quorate::server {

/// Counts this process's open file descriptors. Cheap since Linux 6.2; on older kernels it takes about 1 us for each.
[[nodiscard]] std::uint64_t count_open_descriptors();

}  // namespace quorate::server
