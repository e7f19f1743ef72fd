#pragma once
// The field list (codec/field_list.h) of the ranges' requests, replies and records. Each message adds an overload:
//
//   void describe(auto& field, Is<Erase> auto& erase) { field(1, erase.keys); }      in this namespace
//
// Zero and empty values are omitted, except in lists and optionals. Decoded buffers share the block of the message.
// Pure functions.

#include <cstdint>

#include "base/bytes.h"
#include "codec/field_list.h"
#include "ranges/store/descriptor_fields.h"
#include "ranges/store/request.h"

namespace quorate::ranges::fields {

using codec::Is;

struct Described {
  static constexpr codec::FieldRules kRules{.omits_zeros = true, .refuses_other_wire_types = true};
  void operator()(auto& field, auto& message) const { describe(field, message); }
};
using Encoder = codec::ListEncoder<Described>;
using Decoder = codec::ListDecoder<Described>;

template <class Message>
[[nodiscard]] Buffer encode(const Message& message) {
  return codec::encode_to_buffer(message, Described());
}

template <class Message>
[[nodiscard]] bool decode(const Buffer& bytes, Message& message) {
  return codec::decode_into(bytes.view(), message, Described(), &bytes);
}

// ---- messages that appear in both requests and stored records

/// Adds the fields of `gc_state` to the enclosing message, numbered from `first`. In a raw range they are all zero, so
/// they take no space.
void describe_gc_state(auto& field, Is<mvcc::GcState> auto& gc_state, std::uint32_t first) {
  field(first, gc_state.txn_safe_point);
  field(first + 1, gc_state.safe_point);
  field(first + 2, gc_state.locks);
  field(first + 3, gc_state.oldest_lock);
  field(first + 4, gc_state.newest_lock);
  field(first + 5, gc_state.oldest_garbage);
  field(first + 6, gc_state.recent_garbage);
}

void describe(auto& field, Is<Pair> auto& pair) {
  field(1, pair.key);
  field(2, pair.value);
  field(3, pair.ttl_s);
}

void describe(auto& field, Is<Merge> auto& merge) {
  field(1, merge.target);
  field(2, merge.target_version);
  field(3, merge.source);
  field(4, merge.source_version);
  field(5, merge.source_start);
  field(6, merge.source_end);
}

}  // namespace quorate::ranges::fields
