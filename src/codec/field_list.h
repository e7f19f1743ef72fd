#pragma once
// Encodes and decodes a struct as a protobuf message, from one list of its fields:
//
//   constexpr auto kQueryFields = [](auto& field, auto& query) {
//     field.in_order(query.key, query.limit);     // the numbers 1 and 2
//     field(3, query.filters, kFilterFields);     // nested messages
//     field.require([&] { return query.limit > 0; });
//   };
//
// A value is an integer, an enum, a StrongId, a duration, a string, a ByteView, a Buffer or a nested message. It may be
// in an optional, a vector or a set. A nested message without a list of its own uses the enclosing list, which must
// then be overloaded for its type: see Is. ListEncoder has everything that a list can say.
//
// Invariants:
//   1. Fields are written in the order of the list. Zero and empty values are written too, except by if_set().
//   2. The last occurrence of a field wins. If a field is missing, its member keeps its value.
//   3. Unknown fields, and fields of another wire type, are skipped. FieldRules can change this and the first rule.
//   4. Encoding allocates once and copies each byte once. Decoding scans the message once.
// A list is called several times for one message, so it must have no other effects. Pure functions.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/field_writer.h"
#include "codec/list_decoder.h"
#include "codec/list_encoder.h"

namespace quorate::codec {

template <class Message, class Fields>
[[nodiscard]] std::string encode_message(const Message& message, const Fields& fields) {
  std::string bytes(ListEncoder<Fields>::size_of(message, fields), '\0');
  ListEncoder<Fields>::write_to(bytes.data(), message, fields);
  return bytes;
}

/// Like encode_message(). The result begins with `prefix`.
template <class Message, class Fields>
[[nodiscard]] Buffer encode_to_buffer(const Message& message, const Fields& fields, ByteView prefix = {}) {
  const std::size_t size = prefix.size() + ListEncoder<Fields>::size_of(message, fields);
  if (size == 0) {
    return {};
  }
  std::shared_ptr<char[]> block = std::make_shared_for_overwrite<char[]>(size);
  prefix.copy(block.get(), prefix.size());
  ListEncoder<Fields>::write_to(block.get() + prefix.size(), message, fields);
  const ByteView bytes(block.get(), size);
  return Buffer::share(std::move(block), bytes);
}

/// Decodes `bytes` into `message`; false if they are malformed. A decoded ByteView points into `bytes`. If `block` is
/// not null, it must contain `bytes`, and the decoded Buffers share its memory. Otherwise they are copies.
template <class Message, class Fields>
[[nodiscard]] bool decode_into(ByteView bytes, Message& message, const Fields& fields, const Buffer* block = nullptr) {
  return ListDecoder<Fields>::decode(bytes, block, message, fields);
}

/// Like decode_into(), for a new message.
template <class Message, class Fields>
[[nodiscard]] std::optional<Message> decode_message(ByteView bytes, const Fields& fields,
                                                    const Buffer* block = nullptr) {
  Message message{};
  return decode_into(bytes, message, fields, block) ? std::optional<Message>(std::move(message)) : std::nullopt;
}

}  // namespace quorate::codec
