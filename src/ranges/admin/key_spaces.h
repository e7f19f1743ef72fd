#pragma once
// How the raw and the transactional key space are shown to operators: their names, and the conversion between range
// bounds and user keys.
//
// Pure functions.

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

inline constexpr std::array kKeySpaceKinds = {KeySpaceKind::raw, KeySpaceKind::transactional};

/// The name used in flags, labels and JSON.
[[nodiscard]] constexpr std::string_view label_of(KeySpaceKind kind) {
  return kind == KeySpaceKind::raw ? "raw" : "txn";
}
/// The key space's name in human-readable text, such as error messages.
[[nodiscard]] constexpr std::string_view adjective_of(KeySpaceKind kind) {
  return kind == KeySpaceKind::raw ? "raw" : "transactional";
}
/// The flag of `quorate serve` that turns the key space on.
[[nodiscard]] constexpr std::string_view listen_flag(KeySpaceKind kind) {
  return kind == KeySpaceKind::raw ? "--tikv-raw-listen" : "--tikv-txn-listen";
}

/// Converts a user key to a range boundary. Only a transactional key space encodes it.
[[nodiscard]] inline std::string bound_of(KeySpaceKind kind, ByteView key) {
  return kind == KeySpaceKind::raw ? std::string(key) : mvcc::encode_bound(key);
}
/// Converts a range boundary back to a user key.
[[nodiscard]] inline std::string user_key_of(KeySpaceKind kind, ByteView bound) {
  return kind == KeySpaceKind::raw ? std::string(bound) : mvcc::decode_bound(bound);
}
[[nodiscard]] inline Descriptor with_user_keys(Descriptor range) {
  range.start = user_key_of(kind_of(range.id), range.start);
  range.end = user_key_of(kind_of(range.id), range.end);
  return range;
}
[[nodiscard]] constexpr std::size_t max_user_key_bytes(KeySpaceKind kind) {
  return kind == KeySpaceKind::raw ? kMaxKeyBytes : mvcc::kMaxUserKeyBytes;
}

}  // namespace quorate::ranges
