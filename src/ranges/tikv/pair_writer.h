#pragma once
// Encodes lists of key-value pairs for responses. A scan may return many megabytes, so each byte is copied only once.
//
// Pure functions.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "codec/varint.h"
#include "ranges/tikv/kv_fields.h"

namespace quorate::ranges::tikv {

/// Maximum encoding overhead of a pair, beyond its key, its value and its other fields.
inline constexpr std::size_t kPairOverhead = 15;

/// Appends a kvrpcpb.KvPair to a response. `others` holds the pair's other fields, already encoded.
inline void append_pair(std::string& out, ByteView key, ByteView value, ByteView others = {}) {
  const auto append_head = [&out](std::uint32_t field, std::size_t content) {
    codec::append_varint(out, field << 3 | 2U);
    codec::append_varint(out, content);
  };
  const auto field_size = [](ByteView content) { return 1 + codec::varint_size(content.size()) + content.size(); };
  append_head(kvrpcpb::PairsResponse::kPairs, field_size(key) + field_size(value) + others.size());
  append_head(kvrpcpb::KvPair::kKey, key.size());
  out += key;
  append_head(kvrpcpb::KvPair::kValue, value.size());
  out += value;
  out += others;
}

}  // namespace quorate::ranges::tikv
