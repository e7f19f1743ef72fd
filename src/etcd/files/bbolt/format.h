#pragma once
// The subset of the bbolt file format that Quorate reads and writes. See docs/internals/formats/etcd_snapshot.md.
//
// Invariants:
//   1. A page has kPageBytes. A page with `overflow` n includes the following n pages.
//   2. All numbers are little-endian.
//   3. A meta page is valid only if its checksum (64-bit FNV-1a) matches.
// Pure.

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"

namespace quorate::etcd::bbolt {

using PageId = std::uint64_t;

inline constexpr std::size_t kPageBytes = 4096;
inline constexpr std::size_t kPageHeaderBytes = 16;  ///< id (8 bytes), flags (2), count (2), overflow (4)
inline constexpr std::size_t kElementBytes = 16;     ///< size of an element header, in both leaf and branch pages
inline constexpr std::size_t kMetaBytes = 64;
inline constexpr std::size_t kMetaSummedBytes = 56;  ///< the checksummed part of a meta: all but the checksum itself

inline constexpr std::uint16_t kBranchPage = 0x01;
inline constexpr std::uint16_t kLeafPage = 0x02;
inline constexpr std::uint16_t kMetaPage = 0x04;

inline constexpr std::uint32_t kMagic = 0xED0CDAED;
inline constexpr std::uint32_t kVersion = 2;
inline constexpr std::uint32_t kBucketElement = 0x01;  ///< a leaf element whose value is a bucket

/// Pages 0 and 1 are the meta pages.
inline constexpr PageId kFirstDataPage = 2;
/// In place of the freelist's page. bbolt then takes all unreachable pages for free ones, as in etcd's own files.
inline constexpr PageId kNoFreelist = UINT64_MAX;

[[nodiscard]] inline std::uint64_t meta_checksum(ByteView bytes) {
  std::uint64_t hash = 14695981039346656037ULL;
  for (const char byte : bytes) {
    hash = (hash ^ static_cast<unsigned char>(byte)) * 1099511628211ULL;
  }
  return hash;
}

}  // namespace quorate::etcd::bbolt
