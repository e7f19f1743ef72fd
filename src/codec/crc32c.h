#pragma once
// CRC-32C (Castagnoli): the checksum of log frames, peer frames and snapshot chunks.
//
// Invariants:
// 1. The hardware and the portable implementation return the same value.
// 2. crc32c(b, crc32c(a)) == crc32c(a + b), so parts can be checksummed without concatenating them.
// Pure; any thread.

#include <cstdint>

#include "base/bytes.h"

namespace quorate::codec {

/// Returns the checksum of `bytes`. To continue a checksum, pass the checksum of the preceding bytes as `seed`.
[[nodiscard]] std::uint32_t crc32c(ByteView bytes, std::uint32_t seed = 0);

/// Computes the checksum of two consecutive parts from their individual checksums, without reading the bytes again.
[[nodiscard]] std::uint32_t crc32c_combine(std::uint32_t first, std::uint32_t second, std::uint32_t second_bytes);

/// Software implementation of crc32c(), for CPUs without a CRC instruction.
[[nodiscard]] std::uint32_t crc32c_portable(ByteView bytes, std::uint32_t seed = 0);

}  // namespace quorate::codec
