#pragma once
// Encodes and decodes a struct as a protobuf message, from one list of its fields:
//
//   constexpr auto kQueryFields = [](auto& field, auto& query) {
//     field.in_order(query.key, query.limit);     // the numbers 1 and 2
//     field(3, query.filters, kFilterFields);     // repeated messages
//   };
//
// A value is an integer, an enum, a StrongId, a string, a ByteView or a Buffer, or a vector of these.
//
// Invariants:
//   1. Fields are written in the order of the list. Zero and empty values are written too, except by if_set().
//   2. The last occurrence of a field wins. If a field is missing, its member keeps its value.
//   3. Unknown fields, and fields of another wire type, are skipped.
// The decoder scans the message once per field, so do not use it on the hot path of client requests.

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::codec {

template <class Value>
concept VarintValue = std::is_integral_v<Value> || std::is_enum_v<Value>;

class ListEncoder {
 public:
  template <class Message, class Fields>
  [[nodiscard]] static std::string encode(const Message& message, Fields fields) {
    ListEncoder encoder;
    fields(encoder, message);
    return encoder.out_.take();
  }

  template <VarintValue Value>
  void operator()(std::uint32_t number, Value value) {
    out_.number(number, static_cast<std::uint64_t>(value));
  }
  template <class Kind>
  void operator()(std::uint32_t number, StrongId<Kind> id) {
    out_.number(number, id.value());
  }
  void operator()(std::uint32_t number, ByteView value) { out_.bytes(number, value); }
  void operator()(std::uint32_t number, const Buffer& value) { out_.bytes(number, value.view()); }
  template <class Value>
  void operator()(std::uint32_t number, const std::vector<Value>& values) {
    for (const Value& value : values) {
      (*this)(number, value);
    }
  }
  template <class Messages, class Fields>
  void operator()(std::uint32_t number, const Messages& messages, Fields fields) {
    for (const auto& message : messages) {
      out_.bytes(number, encode(message, fields));
    }
  }

  template <class... Values>
  void in_order(const Values&... values) {
    std::uint32_t number = 0;
    ((*this)(++number, values), ...);
  }
  template <class Value>
  void if_set(std::uint32_t number, const Value& value) {
    if (value != Value()) {
      (*this)(number, value);
    }
  }
  /// A value with a custom encoder and decoder. The decoder returns nullopt for malformed input.
  template <class Value, class Encode, class Decode>
  void nested(std::uint32_t number, const Value& value, Encode encode_value, Decode /*decode_value*/) {
    out_.bytes(number, encode_value(value));
  }
  /// Like nested(), for a std::optional. A malformed value counts as missing.
  template <class Value, class Encode, class Decode>
  void nested_if_set(std::uint32_t number, const Value& value, Encode encode_value, Decode /*decode_value*/) {
    if (value) {
      out_.bytes(number, encode_value(*value));
    }
  }

 private:
  FieldWriter out_;
};

/// Decodes the fields of a field list. It has the same methods as ListEncoder, so one list serves both directions.
class ListDecoder {
 public:
  /// If `block` is not null, it must contain `bytes`, and the decoded Buffers share its memory. Otherwise the decoded
  /// Buffers are copies.
  template <class Message, class Fields>
  [[nodiscard]] static bool decode(ByteView bytes, const Buffer* block, Message& message, Fields fields) {
    ListDecoder decoder(bytes, block);
    fields(decoder, message);
    return decoder.is_valid_;
  }

  template <class Value>
  void operator()(std::uint32_t number, Value& value) {
    for_each(number, wire_type_of<Value>(), [&](const FieldReader& field) { read(field, value); });
  }
  template <class Value>
  void operator()(std::uint32_t number, std::vector<Value>& values) {
    for_each(number, wire_type_of<Value>(), [&](const FieldReader& field) { read(field, values.emplace_back()); });
  }
  template <class Message, class Fields>
  void operator()(std::uint32_t number, std::vector<Message>& messages, Fields fields) {
    for_each(number, WireType::bytes, [&](const FieldReader& field) {
      is_valid_ = decode(field.bytes(), block_, messages.emplace_back(), fields);
    });
  }

  template <class... Values>
  void in_order(Values&... values) {
    std::uint32_t number = 0;
    ((*this)(++number, values), ...);
  }
  template <class Value>
  void if_set(std::uint32_t number, Value& value) {
    (*this)(number, value);
  }
  template <class Value, class Encode, class Decode>
  void nested(std::uint32_t number, Value& value, Encode encode_value, Decode decode_value) {
    std::optional<Value> decoded;
    nested_if_set(number, decoded, encode_value, decode_value);
    if (decoded) {
      value = std::move(*decoded);
    } else {
      is_valid_ = false;
    }
  }
  template <class Value, class Encode, class Decode>
  void nested_if_set(std::uint32_t number, Value& value, Encode /*encode_value*/, Decode decode_value) {
    ByteView encoded;
    (*this)(number, encoded);
    value = decode_value(encoded);
  }

 private:
  ListDecoder(ByteView bytes, const Buffer* block) : bytes_(bytes), block_(block) {}

  template <class Value>
  static constexpr WireType wire_type_of() {
    return std::same_as<Value, Buffer> || std::convertible_to<Value, ByteView> ? WireType::bytes : WireType::varint;
  }
  template <class Use>
  void for_each(std::uint32_t number, WireType type, Use use) {
    FieldReader field(bytes_);
    while (is_valid_ && field.next()) {
      if (field.number() == number && field.type() == type) {
        use(field);
      }
    }
    is_valid_ = is_valid_ && field.ok();
  }
  template <class Value>
  void read(const FieldReader& field, Value& value) const {
    if constexpr (std::same_as<Value, Buffer>) {
      value = block_ != nullptr ? block_->slice_of(field.bytes()) : Buffer::copy_of(field.bytes());
    } else if constexpr (std::convertible_to<Value, ByteView>) {
      value = field.bytes();
    } else {
      value = static_cast<Value>(field.value());
    }
  }

  ByteView bytes_;
  const Buffer* block_;
  bool is_valid_ = true;
};

template <class Message, class Fields>
[[nodiscard]] std::string encode_message(const Message& message, Fields fields) {
  return ListEncoder::encode(message, fields);
}

/// Decodes a message; nullopt if it is malformed. A decoded ByteView points into `bytes`. See ListDecoder for `block`.
template <class Message, class Fields>
[[nodiscard]] std::optional<Message> decode_message(ByteView bytes, Fields fields, const Buffer* block = nullptr) {
  Message message{};
  return ListDecoder::decode(bytes, block, message, fields) ? std::optional<Message>(std::move(message)) : std::nullopt;
}

}  // namespace quorate::codec
