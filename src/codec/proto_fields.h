#pragma once
// Iterates over the fields of one protobuf message, without allocation and without a schema.
//
// Invariants: 1. never reads outside the view.
//             2. accepts and refuses the same bytes as protobuf's parser. A tag or a length has at most five bytes,
//                a varint at most ten; excess bits are ignored. Groups are skipped. Field number 0, an end of
//                group without its start, and the wire types 6 and 7 are malformed.
//             3. after a failure next() always returns false.
// A value type, meant to be used as a local variable.

#include <cstddef>
#include <cstdint>
#include <type_traits>

#include "base/bytes.h"

namespace quorate::codec {

/// Messages and groups that are nested more deeply are malformed. This limits the stack space an attacker can consume.
inline constexpr int kMaxMessageDepth = 64;

enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, bytes = 2, group = 3, end_group = 4, fixed32 = 5 };

class FieldReader {
 public:
  FieldReader() = default;
  explicit FieldReader(ByteView message, std::size_t offset = 0) : message_(message), offset_(offset) {}

  /// Advances to the next field. False at the end of the message, or when it is malformed (then ok() is false).
  [[nodiscard]] bool next();
  [[nodiscard]] bool ok() const { return ok_; }

  [[nodiscard]] std::uint32_t number() const { return number_; }
  [[nodiscard]] WireType type() const { return type_; }
  /// The offset of the current field's tag.
  [[nodiscard]] std::size_t field_offset() const { return field_offset_; }

  [[nodiscard]] bool is_varint(std::uint32_t number) const { return number_ == number && type_ == WireType::varint; }
  [[nodiscard]] bool is_bytes(std::uint32_t number) const { return number_ == number && type_ == WireType::bytes; }

  [[nodiscard]] std::uint64_t value() const { return value_; }  ///< only for a varint field
  [[nodiscard]] std::int64_t int64() const { return static_cast<std::int64_t>(value_); }
  [[nodiscard]] std::int32_t int32() const { return static_cast<std::int32_t>(static_cast<std::uint32_t>(value_)); }
  [[nodiscard]] bool boolean() const { return value_ != 0; }
  [[nodiscard]] ByteView bytes() const { return bytes_; }  ///< only for a length-delimited field

 private:
  bool fail() {
    ok_ = false;
    offset_ = message_.size();
    return false;
  }
  [[nodiscard]] bool read_tag();
  [[nodiscard]] bool read_varint64();
  [[nodiscard]] bool read_length(std::size_t& length);
  [[nodiscard]] bool read_payload();
  [[nodiscard]] bool skip(std::size_t size);
  [[nodiscard]] bool skip_group();

  ByteView message_;
  std::size_t offset_ = 0;
  std::size_t field_offset_ = 0;
  std::uint64_t value_ = 0;
  ByteView bytes_;
  std::uint32_t number_ = 0;
  WireType type_ = WireType::varint;
  bool ok_ = true;
};

inline bool FieldReader::next() {
  if (offset_ >= message_.size()) {
    return false;
  }
  field_offset_ = offset_;
  const bool is_read = read_tag() && type_ != WireType::end_group && read_payload();
  return is_read || fail();
}

inline bool FieldReader::read_tag() {
  std::uint32_t tag = 0;
  for (unsigned shift = 0; shift < 35 && offset_ < message_.size(); shift += 7) {
    const auto byte = static_cast<unsigned char>(message_[offset_++]);
    tag |= static_cast<std::uint32_t>(byte & 0x7FU) << shift;
    if (byte < 0x80) {
      number_ = tag >> 3;
      type_ = static_cast<WireType>(tag & 7U);
      return number_ != 0;
    }
  }
  return false;
}

inline bool FieldReader::read_varint64() {
  std::uint64_t value = 0;
  for (unsigned shift = 0; shift < 70 && offset_ < message_.size(); shift += 7) {
    const auto byte = static_cast<unsigned char>(message_[offset_++]);
    value |= static_cast<std::uint64_t>(byte & 0x7FU) << shift;
    if (byte < 0x80) {
      value_ = value;
      return true;
    }
  }
  return false;
}

inline bool FieldReader::read_length(std::size_t& length) {
  length = 0;
  for (unsigned shift = 0; shift < 35 && offset_ < message_.size(); shift += 7) {
    const auto byte = static_cast<unsigned char>(message_[offset_++]);
    if (shift == 28 && byte >= 8) {
      return false;  // the length is 2 GiB or more, or its varint has more than five bytes
    }
    length |= static_cast<std::size_t>(byte & 0x7FU) << shift;
    if (byte < 0x80) {
      return length <= message_.size() - offset_;
    }
  }
  return false;
}

inline bool FieldReader::skip(std::size_t size) {
  if (size > message_.size() - offset_) {
    return false;
  }
  offset_ += size;
  return true;
}

inline bool FieldReader::read_payload() {
  switch (type_) {
    case WireType::varint: return read_varint64();
    case WireType::bytes: {
      std::size_t length = 0;
      if (!read_length(length)) {
        return false;
      }
      bytes_ = message_.substr(offset_, length);
      offset_ += length;
      return true;
    }
    case WireType::fixed64: return skip(8);
    case WireType::fixed32: return skip(4);
    case WireType::group: return skip_group();
    case WireType::end_group: break;
  }
  return false;
}

/// Stores the current field in `out` if it has this number and the wire type of `out`.
template <std::uint32_t kNumber, class Value>
bool read_field(const FieldReader& field, Value& out) {
  if (!(std::is_integral_v<Value> ? field.is_varint(kNumber) : field.is_bytes(kNumber))) {
    return false;
  }
  if constexpr (std::is_integral_v<Value>) {
    out = static_cast<Value>(field.value());
  } else {
    out = field.bytes();
  }
  return true;
}

/// Reads scalar fields: `read_fields<1, 3>(message, key, lease)`. The last occurrence of a field wins. If a field is
/// missing, its variable keeps its value. False if the message is malformed.
template <std::uint32_t... kNumbers, class... Values>
[[nodiscard]] bool read_fields(ByteView message, Values&... out) {
  FieldReader field(message);
  while (field.next()) {
    static_cast<void>((read_field<kNumbers>(field, out) || ...));
  }
  return field.ok();
}

}  // namespace quorate::codec
