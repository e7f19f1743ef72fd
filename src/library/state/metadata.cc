#include "library/state/metadata.h"

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {
namespace {

constexpr std::uint8_t kMetadataFormat = 1;
constexpr std::size_t kMetadataHeadBytes = 5;  // the format and the size

}  // namespace

std::string encode_metadata(const Metadata& metadata) {
  codec::Writer out;
  out.u8(kMetadataFormat);
  out.u32(0);
  out.u8(metadata.is_on_disk ? 1 : 0);
  out.u32(metadata.version);
  out.u64(metadata.index);
  out.u64(metadata.time_ms);
  metadata.sessions.write(out);
  out.patch_u32(1, static_cast<std::uint32_t>(out.size() - kMetadataHeadBytes));
  return out.take();
}

Result<Metadata> read_metadata(BlockReader& file) {
  const std::string head = file.read(kMetadataHeadBytes);
  codec::Reader sizes(head);
  const std::uint8_t format = sizes.u8();
  const std::string body = file.read(format == kMetadataFormat ? sizes.u32() : 0);
  QUORATE_TRY(file.status());
  codec::Reader in(body);
  Metadata metadata{.is_on_disk = in.u8() != 0, .version = in.u32(), .index = in.u64(), .time_ms = in.u64()};
  metadata.sessions.read(in);
  if (!in.finished()) {
    return fail(ErrorCode::newer_format, "cannot read a saved state of format " + std::to_string(format) +
                                             "; this library knows format " + std::to_string(kMetadataFormat));
  }
  return metadata;
}

}  // namespace quorate::library
