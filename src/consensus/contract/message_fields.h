#pragma once
// Encodes and decodes a protocol's messages, which are the structs of a std::variant.
//
// A protocol has one function object `fields(io, message)` that names every field once. It is used for both encoding
// and decoding. To add a field to a message, append `io.added(number, version, field)` to that message's branch, where
// `version` is the one that adds the field.
// Format: a format version byte (1), a type byte (index in the variant + 1), the fields in order (numbers as varints,
// flags as one byte), then the fields that later versions added (codec/added_fields.h).
// Invariants:
//   1. decode_message reads what encode_message wrote.
//   2. Decoding rejects an unknown format version or type, a number above kLargestNumber, trailing bytes that are not
//      added fields, and an unknown critical field.
// Pure; one allocation per message, for the returned buffer.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <variant>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/varint.h"

namespace quorate::consensus {

/// The decoder rejects terms, indexes, rounds and other numbers above this limit, so that sums cannot overflow. Real
/// values never get this large.
inline constexpr std::uint64_t kLargestNumber = 1ULL << 62;

/// The number of the optional field `has_readers` in a follower's heartbeat response.
inline constexpr std::uint64_t kHasReadersField = 3;
/// The number of the optional field `is_in_repair` in a follower's heartbeat response.
inline constexpr std::uint64_t kIsInRepairField = 4;
/// The number of the optional field that marks a repeated request as a probe, and the version that added it.
inline constexpr std::uint64_t kProbeField = 5;
inline constexpr Version kProbeVersion = 6;
/// The number of the optional field `has_room` in a follower's heartbeat response.
inline constexpr std::uint64_t kHasRoomField = 6;

/// Encodes the fields of a message into a fixed-size array on the stack.
class FieldWriter {
 public:
  static constexpr std::uint8_t kLayout = 1;
  static constexpr std::size_t kMaxFields = 8;

  explicit FieldWriter(std::uint8_t type) {
    byte(kLayout);
    byte(type);
  }
  void number(std::uint64_t value) {
    while (value >= 0x80) {
      byte(static_cast<std::uint8_t>(value | 0x80));
      value >>= 7;
    }
    byte(static_cast<std::uint8_t>(value));
  }
  template <class Kind>
  void number(StrongId<Kind> id) {
    number(id.value());
  }
  template <class Kind>
  void any(StrongId<Kind> id) {
    number(id.value());
  }
  void entry(const EntryId& id) {
    number(id.index);
    number(id.term);
  }
  void flag(bool value) { byte(value ? 1 : 0); }
  /// Writes a flag that is rarely true: the byte 1 if true, nothing if false. Only added fields may follow. That is
  /// unambiguous, because a list of added fields never begins with the byte 1.
  void rare_flag(bool value) {
    if (value) {
      byte(1);
    }
  }
  /// Writes a field that version `since` added. The value 0 is omitted. Field numbers must increase within a message.
  void added(std::uint64_t field, Version /*since*/, std::uint64_t value) {
    if (value != 0) {
      number(field * 2);
      number(codec::varint_size(value));
      number(value);
    }
  }
  [[nodiscard]] ByteView view() const { return {bytes_.data(), size_}; }

 private:
  void byte(std::uint8_t value) {
    QUORATE_ASSERT(size_ < bytes_.size(), "a message has few fields", size_);
    bytes_[size_++] = static_cast<char>(value);
  }

  std::array<char, 2 + kMaxFields * codec::kMaxVarintBytes> bytes_;
  std::size_t size_ = 0;
};

/// The base class of all protocols' message readers. It decodes a message's leading bytes and its added fields.
class MessageReader {
 public:
  /// Decodes as `version` would: fields of later versions are skipped.
  MessageReader(ByteView bytes, Version version) : reader_(bytes), version_(version) {}

  [[nodiscard]] std::uint8_t byte() { return reader_.u8(); }
  void added(std::uint64_t field, Version since, std::uint64_t& value) {
    if (version_ < since) {
      return;
    }
    if (const std::optional<ByteView> bytes = added_.find(reader_, field)) {
      codec::Reader content(*bytes);
      value = content.varint();
      if (!content.finished()) {
        reader_.set_failed();
      }
    }
  }
  /// Skips the remaining fields. False if the message is malformed or has an unknown critical field, which is then
  /// stored in `unknown`.
  [[nodiscard]] bool finish(codec::UnknownField& unknown) {
    const bool is_message = added_.finish(reader_);
    unknown = added_.unknown();
    return is_message;
  }

 protected:
  codec::Reader reader_;

 private:
  codec::AddedFields added_;
  Version version_;
};

class FieldReader : public MessageReader {
 public:
  using MessageReader::MessageReader;

  void number(std::uint64_t& value) {
    value = reader_.varint();
    if (value > kLargestNumber) {
      reader_.set_failed();
    }
  }
  template <class Kind>
  void number(StrongId<Kind>& id) {
    std::uint64_t value = 0;
    number(value);
    id = StrongId<Kind>(value);
  }
  /// Reads an id that may exceed kLargestNumber.
  template <class Kind>
  void any(StrongId<Kind>& id) {
    id = StrongId<Kind>(reader_.varint());
  }
  void entry(EntryId& id) {
    number(id.index);
    number(id.term);
  }
  void flag(bool& value) {
    const std::uint8_t raw = reader_.u8();
    if (raw > 1) {
      reader_.set_failed();
    }
    value = raw == 1;
  }
  void rare_flag(bool& value) { value = reader_.take_if(1); }
};

/// True if `One` is among `Types`. Used by functions that handle several message types alike.
template <class One, class... Types>
inline constexpr bool is_one_of = (std::is_same_v<One, Types> || ...);

template <class Message, class Fields>
[[nodiscard]] Buffer encode_message(const Message& message, Fields fields) {
  FieldWriter writer(static_cast<std::uint8_t>(message.index() + 1));
  std::visit([&](const auto& one) { fields(writer, one); }, message);
  return Buffer::copy_of(writer.view());
}

template <class Message, class Reader, class Fields, std::size_t Index = 0>
[[nodiscard]] std::optional<Message> decode_message_of_type(std::uint8_t type, Reader& reader, Fields fields,
                                                            codec::UnknownField& unknown) {
  if constexpr (Index < std::variant_size_v<Message>) {
    if (type != Index + 1) {
      return decode_message_of_type<Message, Reader, Fields, Index + 1>(type, reader, fields, unknown);
    }
    std::variant_alternative_t<Index, Message> message;
    fields(reader, message);
    if (!reader.finish(unknown)) {
      return std::nullopt;
    }
    return message;
  } else {
    return std::nullopt;
  }
}

/// Decodes a message as `version` would. Returns nullopt if it is malformed, or has a critical field that this version
/// does not know. Such a field is stored in `unknown`. A protocol whose fields are not only numbers and flags passes
/// its own Reader.
template <class Message, class Reader = FieldReader, class Fields>
[[nodiscard]] std::optional<Message> decode_message(ByteView bytes, Fields fields, Version version,
                                                    codec::UnknownField* unknown) {
  Reader reader(bytes, version);
  if (reader.byte() != FieldWriter::kLayout) {
    return std::nullopt;
  }
  const std::uint8_t type = reader.byte();
  codec::UnknownField ignored;
  return decode_message_of_type<Message>(type, reader, fields, unknown == nullptr ? ignored : *unknown);
}

}  // namespace quorate::consensus
