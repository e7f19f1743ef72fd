#pragma once
// Counts the open file descriptors of this process.

#include <cstdint>

namespace quorate::server {

/// Cheap on Linux 6.2 and later. Older kernels require listing the descriptors, at about 1 us each.
[[nodiscard]] std::uint64_t count_open_descriptors();

}  // namespace quorate::server
