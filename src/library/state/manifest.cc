#include "library/state/manifest.h"

#include <optional>
#include <string>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {
namespace {

constexpr std::uint8_t kManifestFormat = 1;
enum ManifestFlag : std::uint8_t { on_disk_flag = 1, damaged_flag = 2 };

Buffer manifest_key(group::RecordSpace space) { return Buffer::adopt(std::string(space.first().view()) + 'm'); }

}  // namespace

Result<Manifest> read_manifest(env::RecordStore& records, group::RecordSpace space) {
  const Result<std::optional<Buffer>> record = records.get_blocking(manifest_key(space).view());
  QUORATE_TRY(record);
  if (!*record) {
    return Manifest();
  }
  codec::Reader in((*record)->view());
  const std::uint8_t format = in.u8();
  const std::uint8_t flags = in.u8();
  const LogIndex index(in.u64());
  if (format != kManifestFormat || !in.finished()) {
    return fail(ErrorCode::newer_format, "the manifest of a saved state has format " + std::to_string(format) +
                                             "; this library knows format " + std::to_string(kManifestFormat));
  }
  return Manifest{.index = index, .is_on_disk = (flags & on_disk_flag) != 0, .is_damaged = (flags & damaged_flag) != 0};
}

void put_manifest(env::RecordBatch& batch, group::RecordSpace space, const Manifest& manifest) {
  codec::Writer out;
  out.u8(kManifestFormat);
  out.u8(
      static_cast<std::uint8_t>((manifest.is_on_disk ? on_disk_flag : 0) | (manifest.is_damaged ? damaged_flag : 0)));
  out.u64(manifest.index.value());
  batch.put(manifest_key(space), out.take_buffer());
}

Status write_manifest(env::RecordStore& records, group::RecordSpace space, const Manifest& manifest) {
  env::RecordBatch batch;
  put_manifest(batch, space, manifest);
  return records.write(std::move(batch));
}

}  // namespace quorate::library
