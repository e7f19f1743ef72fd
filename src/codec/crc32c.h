#pragma once
// CRC-32C (Castagnoli): the checksum of log frames, peer frames and snapshot chunks.
//
// Invariants: 1. the hardware and the portable version give the same value. 2. crc32c(b, crc32c(a)) == crc32c(a
//                followed by b): parts can be checked without joining them.
// Pure; any thread.

#include <cstdint>

#include "base/bytes.h"

namespace quorate::codec {

/// The checksum of `bytes`. `seed` is the checksum of the bytes before them; 0 at the beginning.
[[nodiscard]] std::uint32_t crc32c(ByteView bytes, std::uint32_t seed = 0);

/// The checksum of two consecutive parts, from the checksum of each. It reads no bytes again.
[[nodiscard]] std::uint32_t crc32c_combine(std::uint32_t first, std::uint32_t second, std::uint32_t second_bytes);

/// crc32c() without the processor's instruction, for processors that do not have it.
[[nodiscard]] std::uint32_t crc32c_portable(ByteView bytes, std::uint32_t seed = 0);

}  // namespace quorate::codec
