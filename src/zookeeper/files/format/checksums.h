#pragma once
// The checksums of ZooKeeper's files: Adler-32 (RFC 1950) and the CRC-32 of zlib. Pure.

#include <cstdint>

#include "base/bytes.h"

namespace quorate::zookeeper::files {

/// To continue a checksum, pass the checksum of the preceding bytes as `seed`.
[[nodiscard]] std::uint32_t adler32(ByteView bytes, std::uint32_t seed = 1);
[[nodiscard]] std::uint32_t crc32(ByteView bytes, std::uint32_t seed = 0);

}  // namespace quorate::zookeeper::files
