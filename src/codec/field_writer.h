#pragma once
// Writes the fields of one protobuf message without a schema, the counterpart of FieldReader. For rare messages.
//
// A value type, owned by one function.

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
  /// A text, or a message inside this one.
  FieldWriter& bytes(std::uint32_t field, ByteView value) {
    append_varint(message_, field << 3 | 2U);
    append_varint(message_, value.size());
    message_ += value;
    return *this;
  }

  /// Returns the message and leaves the writer empty.
  [[nodiscard]] std::string take() { return std::exchange(message_, {}); }

 private:
  std::string message_;
};

}  // namespace quorate::codec
