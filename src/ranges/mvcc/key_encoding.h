#pragma once
// The memcomparable form of a user's key: groups of 8 bytes, padded with zeros, each followed by 255 minus its padding.
// The bounds of a transactional range have this form, and so do split keys. Operations carry plain keys.
//
// Invariants:
//   1. Encoded keys sort in the same order as plain keys.
//   2. No encoded key is a prefix of another, so a suffix does not change the order of two different keys.
// Pure functions.

#include <cstddef>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace quorate::ranges::mvcc {

/// Limit for a plain key, chosen so that the encoded key plus a record suffix is still a valid range key.
inline constexpr std::size_t kMaxUserKeyBytes = 7U << 10;

[[nodiscard]] std::string encode_key(ByteView key);
/// Returns nullopt unless `encoded` is exactly one encoded key.
[[nodiscard]] std::optional<std::string> decode_key(ByteView encoded);
/// The size of the encoded key at the start of `bytes`; 0 if there is none.
[[nodiscard]] std::size_t encoded_key_size(ByteView bytes);

/// Like encode_key(), for a bound of a range or an interval: an empty bound (unbounded) stays empty.
[[nodiscard]] inline std::string encode_bound(ByteView key) { return key.empty() ? std::string() : encode_key(key); }
/// Converts the start or end key of a transactional range back to a user key.
[[nodiscard]] inline std::string decode_bound(ByteView bound) { return decode_key(bound).value_or(std::string()); }
/// True if `encoded` may be a split key. Rejects the empty key, which clients would take for an open end, and keys
/// longer than kMaxUserKeyBytes, which could not be the bound of a scan.
[[nodiscard]] inline bool can_begin_range(ByteView encoded) {
  const std::size_t size = decode_bound(encoded).size();
  return size != 0 && size <= kMaxUserKeyBytes;
}

}  // namespace quorate::ranges::mvcc
