#pragma once
// Decodes a message for a field list (field_list.h). ListEncoder describes the methods.
//
// A list runs once for each field of the message, and the entry with that number takes it. A last run checks what the
// list requires.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "codec/field_types.h"
#include "codec/proto_fields.h"

namespace quorate::codec {

template <class Fields>
class ListDecoder {
 public:
  /// See decode_into().
  template <class Message>
  [[nodiscard]] static bool decode(ByteView bytes, const Buffer* block, Message& message, const Fields& fields) {
    ListDecoder decoder(fields, bytes, block);
    do {
      decoder.advance();
      fields(decoder, message);
    } while (decoder.is_valid_ && decoder.number_ != kEnd);
    return decoder.is_valid_ && decoder.field_.ok();
  }

  /// The number of the current field; 0 in the last run.
  [[nodiscard]] std::uint32_t number() const { return number_; }

  template <class Value>
  void operator()(std::uint32_t number, Value& value) {
    if (is_at(number, wire_type_of<Value>())) {
      read(value);
    }
  }
  template <class Value, class Inner>
  void operator()(std::uint32_t number, Value& value, const Inner& inner) {
    if (!is_at(number, WireType::bytes)) {
      return;
    }
    if constexpr (OptionalValue<Value>) {
      check(read_message(value.emplace(), inner));
    } else if constexpr (RepeatedValue<Value>) {
      append(value, [&](auto& message) { check(read_message(message, inner)); });
    } else {
      check(read_message(value, inner));
    }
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
  template <class Enum>
  void up_to(std::uint32_t number, Enum& value, Enum last) {
    if (is_at(number, WireType::varint)) {
      check(field_.value() <= static_cast<std::uint64_t>(last));
      read(value);
    }
  }
  template <class Optional>
  void presence(std::uint32_t number, Optional& value) {
    if (is_at(number, WireType::varint) && field_.boolean()) {
      value.emplace();
    }
  }
  [[nodiscard]] bool has(std::uint32_t number, bool& is_present) {
    is_present = is_present || is_at(number, WireType::bytes);
    return is_present;
  }
  template <class Messages, class Inner>
  void each_readable(std::uint32_t number, Messages& messages, const Inner& inner) {
    if (is_at(number, WireType::bytes) && !read_message(messages.emplace_back(), inner)) {
      messages.pop_back();
    }
  }

  template <class... Kinds>
  bool one_of(std::uint32_t first, std::variant<Kinds...>& one) {
    if (number_ >= first && number_ - first < sizeof...(Kinds) && is_at(number_, WireType::bytes)) {
      has_alternative_ = select_alternative(one, number_ - first);
      std::visit([&](auto& kind) { check(read_message(kind, fields_)); }, one);
    }
    return has_alternative_;
  }
  template <class... Kinds>
  void tagged(std::uint32_t number, std::variant<Kinds...>& one) {
    if (is_at(number, WireType::varint)) {
      has_alternative_ = field_.value() <= sizeof...(Kinds) && select_alternative(one, field_.value() - 1);
    } else if (has_alternative_) {
      std::visit([&](auto& kind) { fields_(*this, kind); }, one);
    }
    require([this] { return has_alternative_; });
  }

  template <class Value, class Encode, class Decode>
  void nested(std::uint32_t number, Value& value, Encode /*encode_value*/, Decode decode_value) {
    if (number_ != kEnd) {
      return;
    }
    if (std::optional<Value> decoded = decode_value(last_bytes_of(number))) {
      value = std::move(*decoded);
    } else {
      is_valid_ = false;
    }
  }
  template <class Value, class Encode, class Decode>
  void nested_if_set(std::uint32_t number, Value& value, Encode /*encode_value*/, Decode decode_value) {
    if (number_ == kEnd) {
      value = decode_value(last_bytes_of(number));
    }
  }

  template <class Condition>
  void require(Condition is_valid) {
    if (number_ == kEnd) {
      check(is_valid());
    }
  }
  template <class Values>
  void limit(const Values& values, std::size_t max) {
    check(values.size() <= max);
  }
  void require_field(std::uint32_t number) {
    require([this, number] { return (taken_ & bit_of(number)) != 0; });
  }

 private:
  static constexpr std::uint32_t kEnd = 0;  // no field has this number

  ListDecoder(const Fields& fields, ByteView bytes, const Buffer* block)
      : fields_(fields), bytes_(bytes), block_(block), field_(bytes) {}

  template <class Value>
  [[nodiscard]] static constexpr WireType wire_type_of() {
    if constexpr (OptionalValue<Value> || RepeatedValue<Value>) {
      return wire_type_of<typename Value::value_type>();
    } else {
      return VarintValue<Value> ? WireType::varint : WireType::bytes;
    }
  }

  void advance() { number_ = field_.next() ? field_.number() : kEnd; }
  void check(bool is_valid) { is_valid_ = is_valid_ && is_valid; }
  [[nodiscard]] bool is_at(std::uint32_t number, WireType type) {
    if (number != number_) {
      return false;
    }
    if constexpr (rules_of<Fields>().refuses_other_wire_types) {
      check(field_.type() == type);
    }
    if (field_.type() != type) {
      return false;
    }
    taken_ |= bit_of(number);
    return true;
  }
  [[nodiscard]] static std::uint64_t bit_of(std::uint32_t number) {
    return number < 64 ? std::uint64_t{1} << number : 0;
  }
  /// Empty if the field is missing.
  [[nodiscard]] ByteView last_bytes_of(std::uint32_t number) const {
    ByteView found;
    for (FieldReader field(bytes_); field.next();) {
      if (field.is_bytes(number)) {
        found = field.bytes();
      }
    }
    return found;
  }

  template <class Values, class Fill>
  static void append(Values& values, Fill fill) {
    if constexpr (requires { values.emplace_back(); }) {
      fill(values.emplace_back());
    } else {
      typename Values::value_type element{};
      fill(element);
      values.insert(std::move(element));
    }
  }
  template <class Value>
  void read(Value& value) {
    if constexpr (DurationValue<Value>) {
      value = Value(field_.int64());
    } else if constexpr (VarintValue<Value>) {
      value = static_cast<Value>(field_.value());
    } else if constexpr (std::same_as<Value, Buffer>) {
      value = block_ != nullptr ? block_->slice_of(field_.bytes()) : Buffer::copy_of(field_.bytes());
    } else if constexpr (BytesValue<Value>) {
      value = field_.bytes();
    } else if constexpr (OptionalValue<Value>) {
      read(value.emplace());
    } else if constexpr (RepeatedValue<Value>) {
      append(value, [&](auto& element) { read(element); });
    } else {
      check(read_message(value, fields_));
    }
  }
  template <class Message, class Inner>
  [[nodiscard]] bool read_message(Message& message, const Inner& inner) const {
    return ListDecoder<Inner>::decode(field_.bytes(), block_, message, inner);
  }

  const Fields& fields_;
  ByteView bytes_;
  const Buffer* block_;
  FieldReader field_;
  std::uint32_t number_ = kEnd;
  std::uint64_t taken_ = 0;  ///< the numbers of the fields that an entry has taken, as bits
  bool is_valid_ = true;
  bool has_alternative_ = false;  ///< a message has at most one variant
};

}  // namespace quorate::codec
