#include "migration/old_directory.h"

#include <cstdint>
#include <memory>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"

namespace quorate::migration {
namespace {

// The file of known incarnations: docs/internals/formats/known_incarnations.md.
constexpr std::string_view kIncarnationsFile = "met_lives";
constexpr std::string_view kIncarnationsMagic = "quorlife";
constexpr std::size_t kIncarnationsCopyBytes = 16U << 10;

/// Converts one copy from format 1 to format 2, which has a list of added fields before the checksum. Returns nullopt
/// if the copy has another format, or is damaged.
std::optional<std::string> convert_incarnations(ByteView copy) {
  constexpr std::size_t kSequenceBytes = 8;
  constexpr std::size_t kBytesPerNode = 32;
  codec::Reader old(copy);
  const bool has_format_1 = old.bytes(kIncarnationsMagic.size()) == kIncarnationsMagic && old.u32() == 1;
  const std::uint32_t count = old.u32();
  const ByteView content = old.bytes(kSequenceBytes + count * kBytesPerNode);
  const ByteView summed = copy.substr(0, old.offset());
  if (!has_format_1 || old.u32() != codec::crc32c(summed) || !old.ok()) {
    return std::nullopt;
  }
  codec::Writer converted;
  converted.bytes(kIncarnationsMagic);
  converted.u32(2);
  converted.u32(count);
  converted.bytes(content);
  converted.sized_bytes("");
  converted.u32(codec::crc32c(converted.view()));
  return converted.take();
}

/// Calls `visit` with the file, the offset and the converted bytes of each copy that has format 1.
template <typename Visit>
Status visit_old_incarnations(const std::string& path, const Visit& visit) {
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(path, **loop);
  QUORATE_TRY(files);
  const Result<std::unique_ptr<env::File>> file = (*files)->open(kIncarnationsFile, env::OpenMode::existing);
  if (!file && file.error().code == ErrorCode::not_found) {
    return {};
  }
  QUORATE_TRY(file);
  for (const std::uint64_t offset : {std::size_t{0}, kIncarnationsCopyBytes}) {
    const Result<std::string> copy = (*file)->read(offset, kIncarnationsCopyBytes);
    QUORATE_TRY(copy);
    if (const std::optional<std::string> converted = convert_incarnations(*copy)) {
      QUORATE_TRY(visit(**file, offset, *converted));
    }
  }
  return {};
}

}  // namespace

Result<std::optional<OldDirectory>> look(const std::string& path) {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(path);
  QUORATE_TRY(stored);
  if (!*stored || (*stored)->required_version >= kOldestVersion) {
    return std::nullopt;
  }
  OldDirectory old{.release = "0.5 to 0.8"};
  QUORATE_TRY(visit_old_incarnations(path, [&old](env::File&, std::uint64_t, ByteView) {
    old.release = "0.4 or earlier";
    return Status();
  }));
  return old;
}

Status migrate(const std::string& path, const posix::DataOrigin& founders) {
  const Result<std::optional<OldDirectory>> old = look(path);
  QUORATE_TRY(old);
  if (!*old) {
    return {};
  }
  // One copy is durable before the other is written, so a torn write leaves a valid one.
  const auto overwrite = [](env::File& file, std::uint64_t offset, ByteView converted) -> Status {
    QUORATE_TRY(file.write(offset, converted));
    return file.sync();
  };
  return posix::DataDirectory::upgrade(path, [&] { return visit_old_incarnations(path, overwrite); }, founders);
}

}  // namespace quorate::migration
