#pragma once
// Fields that a later version adds at the end of a message or a record. An older reader skips them. If a field is
// critical, it refuses the whole message or record instead, and names the field. docs/internals/formats/README.md has
// the rules.
//
// Layout of one field: varint number * 2, plus 1 if it is critical; varint size; so many bytes. The bytes of a critical
// field begin with the version that added it, as a varint.
// Invariants: 1. numbers begin with 1 and rise, so no list begins with the byte 0 or 1.
//             2. no fields are no bytes: the first version of a format needs no change for them.
//             3. reading allocates nothing.
// Pure functions.

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::codec {

/// A critical field that this program does not know.
struct UnknownField {
  std::uint64_t number = 0;   ///< 0: there is none
  std::uint64_t version = 0;  ///< the version that added it

  [[nodiscard]] bool is_there() const { return number != 0; }
  /// For errors: "field 3, which version 2 has added; this program knows version 1".
  [[nodiscard]] std::string text() const;
};

/// Reads the added fields of one message or record, which end where the reader ends.
class AddedFields {
 public:
  /// The bytes of a known field; nothing if it is not there. Call it for each known field, with rising numbers: the
  /// fields before `number` are unknown.
  [[nodiscard]] std::optional<ByteView> find(Reader& reader, std::uint64_t number);
  /// Skips the remaining fields. False if they do not follow the layout, or one of them is critical.
  [[nodiscard]] bool finish(Reader& reader) {
    if (!reader.at_end()) {
      (void)find(reader, UINT64_MAX);  // no field has this number
    }
    return reader.ok();
  }
  /// Why find() or finish() has failed, if it was a critical field.
  [[nodiscard]] const UnknownField& unknown() const { return unknown_; }

 private:
  std::uint64_t last_ = 0;
  UnknownField unknown_;
};

/// finish() for readers that know no added field. `unknown`, if given, is set to a critical field.
[[nodiscard]] bool skip_added_fields(Reader& reader, UnknownField* unknown = nullptr);
/// For formats that end in free bytes: the fields are before these, and begin with their size as a varint.
[[nodiscard]] bool skip_sized_added_fields(Reader& reader, UnknownField* unknown = nullptr);

void write_added_field(Writer& writer, std::uint64_t number, ByteView bytes);
/// `version`: the version that adds the field. Readers of an earlier version refuse the message or record.
void write_critical_field(Writer& writer, std::uint64_t number, std::uint64_t version, ByteView bytes);

}  // namespace quorate::codec
