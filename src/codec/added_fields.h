#pragma once
// Fields that a later version adds at the end of a message or a record. An older reader skips them. But if such a field
// is critical, the older reader refuses the whole message or record, and names the field.
// docs/internals/formats/README.md has the rules.
//
// Layout of one field: a varint (field number * 2, plus 1 if it is critical), a varint size, then the content. The
// content of a critical field begins with the version that added it, as a varint.
// Invariants:
//   1. Field numbers start at 1 and increase, so a list of added fields never begins with the byte 0 or 1.
//   2. An empty list takes no bytes, so data in the original format remains valid.
//   3. Reading allocates nothing.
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
  std::uint64_t number = 0;   ///< the field's number; 0: no unknown critical field was found
  std::uint64_t version = 0;  ///< the format version that added the field

  [[nodiscard]] bool is_present() const { return number != 0; }
  /// Describes the field for an error message: "field 3, which version 2 has added; this program knows version 1".
  [[nodiscard]] std::string text() const;
};

/// Reads the added fields of one message or record. They extend to the end of the reader.
class AddedFields {
 public:
  /// Returns the bytes of field `number`, or nullopt if it is absent. Call it for each known field, in ascending order.
  /// Skipped fields are treated as unknown.
  [[nodiscard]] std::optional<ByteView> find(Reader& reader, std::uint64_t number);
  /// Skips the remaining fields. False if they do not follow the layout, or one of them is critical.
  [[nodiscard]] bool finish(Reader& reader) {
    if (!reader.at_end()) {
      (void)find(reader, UINT64_MAX);  // no field has this number, so find() skips all remaining fields
    }
    return reader.ok();
  }
  /// The unknown critical field that made find() or finish() fail, if any.
  [[nodiscard]] const UnknownField& unknown() const { return unknown_; }

 private:
  std::uint64_t last_ = 0;
  UnknownField unknown_;
};

/// Skips all added fields, for readers that know none. If one is critical, it fails and stores that field in
/// `unknown`, if given.
[[nodiscard]] bool skip_added_fields(Reader& reader, UnknownField* unknown = nullptr);
/// Like skip_added_fields(), for formats that end in a variable-length payload. In those formats the added fields
/// precede the payload, and are prefixed with their total size as a varint.
[[nodiscard]] bool skip_sized_added_fields(Reader& reader, UnknownField* unknown = nullptr);

void write_added_field(Writer& writer, std::uint64_t number, ByteView bytes);
/// Writes a field that readers must not skip. `version` is the format version that adds the field; readers of an
/// earlier version reject the whole message or record.
void write_critical_field(Writer& writer, std::uint64_t number, std::uint64_t version, ByteView bytes);

}  // namespace quorate::codec
