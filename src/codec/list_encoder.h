#pragma once
// Encodes a message for a field list (field_list.h). ListDecoder has the same methods, so one list serves both
// directions. The comments here describe both.
//
// A list runs twice: the first run counts the bytes, and the second writes them.

#include <cstddef>
#include <cstdint>
#include <variant>

#include "base/bytes.h"
#include "codec/field_types.h"
#include "codec/proto_fields.h"
#include "codec/varint.h"

namespace quorate::codec {

template <class Fields>
class ListEncoder {
 public:
  template <class Message>
  [[nodiscard]] static std::size_t size_of(const Message& message, const Fields& fields) {
    ListEncoder counter(fields, nullptr);
    fields(counter, message);
    return counter.size_;
  }
  /// `out` must have room for size_of() bytes.
  template <class Message>
  static void write_to(char* out, const Message& message, const Fields& fields) {
    ListEncoder encoder(fields, out);
    fields(encoder, message);
  }

  template <class Value>
  void operator()(std::uint32_t number, const Value& value) {
    if constexpr (rules_of<Fields>().omits_zeros && (VarintValue<Value> || BytesValue<Value>)) {
      if_set(number, value);
    } else {
      write(number, value);
    }
  }
  /// One message with the list `inner`, or an optional or a vector of them.
  template <class Value, class Inner>
  void operator()(std::uint32_t number, const Value& value, const Inner& inner) {
    if constexpr (OptionalValue<Value>) {
      if (value) {
        write_message(number, *value, inner);
      }
    } else if constexpr (RepeatedValue<Value>) {
      for (const auto& message : value) {
        write_message(number, message, inner);
      }
    } else {
      write_message(number, value, inner);
    }
  }
  /// Gives the values the numbers 1, 2, 3 and so on.
  template <class... Values>
  void in_order(const Values&... values) {
    std::uint32_t number = 0;
    ((*this)(++number, values), ...);
  }
  /// Omits a zero or empty value.
  template <class Value>
  void if_set(std::uint32_t number, const Value& value) {
    if (is_set(value)) {
      write(number, value);
    }
  }
  /// An enum. A number above `last` makes the message malformed.
  template <class Enum>
  void up_to(std::uint32_t number, Enum value, Enum /*last*/) {
    (*this)(number, value);
  }
  /// A flag that is set if the optional has a value. The decoder then gives it a default value, for later fields.
  template <class Optional>
  void presence(std::uint32_t number, const Optional& value) {
    if_set(number, value.has_value());
  }
  /// For a nested message whose presence is kept in the flag `is_present`. Returns that flag, which the decoder sets
  /// first.
  [[nodiscard]] bool has(std::uint32_t /*number*/, bool is_present) const { return is_present; }
  /// A vector of messages. The decoder drops those that are malformed.
  template <class Messages, class Inner>
  void each_readable(std::uint32_t number, const Messages& messages, const Inner& inner) {
    (*this)(number, messages, inner);
  }

  /// A variant of messages, as one field. Its number is `first` plus the index of the alternative. The decoder returns
  /// true once it has read an alternative.
  template <class... Kinds>
  bool one_of(std::uint32_t first, const std::variant<Kinds...>& one) {
    const std::uint32_t number = first + static_cast<std::uint32_t>(one.index());
    std::visit([&](const auto& kind) { write_message(number, kind, fields_); }, one);
    return true;
  }
  /// A variant of messages, without nesting: the field has the position of the alternative, counted from 1, and the
  /// alternative's own fields follow. A missing or unknown position makes the message malformed.
  template <class... Kinds>
  void tagged(std::uint32_t number, const std::variant<Kinds...>& one) {
    write(number, one.index() + 1);
    std::visit([&](const auto& kind) { fields_(*this, kind); }, one);
  }

  /// A value with a custom encoder and decoder. The decoder returns nullopt for malformed input.
  template <class Value, class Encode, class Decode>
  void nested(std::uint32_t number, const Value& value, Encode encode_value, Decode /*decode_value*/) {
    write(number, encode_value(value));
  }
  /// Like nested(), for a std::optional. A malformed value counts as missing.
  template <class Value, class Encode, class Decode>
  void nested_if_set(std::uint32_t number, const Value& value, Encode encode_value, Decode /*decode_value*/) {
    if (value) {
      write(number, encode_value(*value));
    }
  }

  /// The decoder calls `is_valid` when it has read all fields. If it returns false, the message is malformed.
  template <class Condition>
  void require(Condition /*is_valid*/) {}
  /// A message is malformed as soon as `values` has more than `max` elements. This bounds the decoder's memory.
  template <class Values>
  void limit(const Values& /*values*/, std::size_t /*max*/) {}
  /// A message is malformed unless it has this field with the right wire type. Only for numbers below 64, and not for
  /// the fields of nested().
  void require_field(std::uint32_t /*number*/) {}

 private:
  /// If `out` is null, the encoder only counts the bytes.
  ListEncoder(const Fields& fields, char* out) : fields_(fields), out_(out) {}

  template <class Value>
  [[nodiscard]] static bool is_set(const Value& value) {
    if constexpr (requires { value.empty(); }) {
      return !value.empty();
    } else {
      return value != Value();
    }
  }

  template <class Value>
  void write(std::uint32_t number, const Value& value) {
    if constexpr (IdValue<Value>) {
      write(number, value.value());
    } else if constexpr (DurationValue<Value>) {
      write(number, value.count());
    } else if constexpr (VarintValue<Value>) {
      write_tag(number, WireType::varint);
      write_varint(static_cast<std::uint64_t>(value));
    } else if constexpr (std::same_as<Value, Buffer>) {
      write_bytes(number, value.view());
    } else if constexpr (BytesValue<Value>) {
      write_bytes(number, value);
    } else if constexpr (OptionalValue<Value>) {
      if (value) {
        write(number, *value);
      }
    } else if constexpr (RepeatedValue<Value>) {
      for (const auto& element : value) {
        write(number, element);
      }
    } else {
      write_message(number, value, fields_);
    }
  }
  template <class Message, class Inner>
  void write_message(std::uint32_t number, const Message& message, const Inner& inner) {
    const std::size_t size = ListEncoder<Inner>::size_of(message, inner);
    write_tag(number, WireType::bytes);
    write_varint(size);
    if (out_ != nullptr) {
      ListEncoder<Inner>::write_to(out_ + size_, message, inner);
    }
    size_ += size;
  }
  void write_bytes(std::uint32_t number, ByteView value) {
    write_tag(number, WireType::bytes);
    write_varint(value.size());
    if (out_ != nullptr) {
      value.copy(out_ + size_, value.size());
    }
    size_ += value.size();
  }
  void write_tag(std::uint32_t number, WireType type) { write_varint(number << 3U | static_cast<std::uint32_t>(type)); }
  void write_varint(std::uint64_t value) {
    if (out_ != nullptr) {
      store_varint(out_ + size_, value);
    }
    size_ += varint_size(value);
  }

  const Fields& fields_;
  char* out_;
  std::size_t size_ = 0;
};

}  // namespace quorate::codec
