#include "codec/added_fields.h"

#include "base/assert.h"
#include "base/version.h"

namespace quorate::codec {

std::string UnknownField::text() const {
  return "field " + std::to_string(number) + ", which version " + std::to_string(version) +
         " has added; this program knows version " + std::to_string(kNewestVersion);
}

std::optional<ByteView> AddedFields::find(Reader& reader, std::uint64_t number) {
  while (reader.ok() && !reader.at_end()) {
    const Reader here = reader;
    const std::uint64_t head = reader.varint();
    const std::uint64_t found = head / 2;
    const bool is_critical = head % 2 == 1;
    Reader content(reader.sized_bytes());
    const std::uint64_t version = is_critical ? content.varint() : 0;
    if (!reader.ok() || !content.ok() || found <= last_) {
      reader.set_failed();
      return std::nullopt;
    }
    if (found > number) {
      reader = here;
      return std::nullopt;
    }
    last_ = found;
    if (found == number) {
      return content.rest();
    }
    if (is_critical) {
      unknown_ = {.number = found, .version = version};
      reader.set_failed();
    }
  }
  return std::nullopt;
}

bool skip_added_fields(Reader& reader, UnknownField* unknown) {
  AddedFields fields;
  const bool is_readable = fields.finish(reader);
  if (unknown != nullptr && fields.unknown().is_present()) {
    *unknown = fields.unknown();
  }
  return is_readable;
}

bool skip_sized_added_fields(Reader& reader, UnknownField* unknown) {
  Reader fields(reader.sized_bytes());
  if (!reader.ok() || !skip_added_fields(fields, unknown)) {
    reader.set_failed();
  }
  return reader.ok();
}

void write_added_field(Writer& writer, std::uint64_t number, ByteView bytes) {
  QUORATE_ASSERT(number != 0, "numbers of added fields begin with 1");
  writer.varint(number * 2);
  writer.sized_bytes(bytes);
}

void write_critical_field(Writer& writer, std::uint64_t number, std::uint64_t version, ByteView bytes) {
  QUORATE_ASSERT(number != 0, "numbers of added fields begin with 1");
  writer.varint(number * 2 + 1);
  writer.varint(varint_size(version) + bytes.size());
  writer.varint(version);
  writer.bytes(bytes);
}

}  // namespace quorate::codec
