#pragma once
// Writes the fields of one protobuf message without a schema, the counterpart of FieldReader. Use it for infrequent
// messages.
//
// A value type, meant to be used as a local variable.

#include <cstdint>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "codec/varint.h"

namespace quorate::codec {

class FieldWriter {
 public:
  FieldWriter& number(std::uint32_t field, std::uint64_t value) {
    append_varint(message_, field << 3);
    append_varint(message_, value);
    return *this;
  }
  FieldWriter& flag(std::uint32_t field, bool value) { return number(field, value ? 1U : 0U); }
  /// Writes a length-delimited field: a string or a nested message.
  FieldWriter& bytes(std::uint32_t field, ByteView value) {
    append_varint(message_, field << 3 | 2U);
    append_varint(message_, value.size());
    message_ += value;
    return *this;
  }
  /// Writes the field unless its value is zero or empty, as proto3 does. A negative number takes ten bytes.
  template <class Number>
  FieldWriter& number_if_set(std::uint32_t field, Number value) {
    const auto bits = static_cast<std::uint64_t>(value);
    return bits == 0 ? *this : number(field, bits);
  }
  FieldWriter& bytes_if_set(std::uint32_t field, ByteView value) { return value.empty() ? *this : bytes(field, value); }

  /// Returns the message and leaves the writer empty.
  [[nodiscard]] std::string take() { return std::exchange(message_, {}); }
  [[nodiscard]] Buffer take_buffer() { return Buffer::adopt(take()); }

 private:
  std::string message_;
};

}  // namespace quorate::codec
