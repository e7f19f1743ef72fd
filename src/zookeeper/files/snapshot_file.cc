#include "zookeeper/files/snapshot_file.h"

#include <cstddef>
#include <cstdint>
#include <fstream>

#include <snappy.h>
#include <zlib.h>

#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {
namespace {

std::unexpected<Error> undecompressable() { return fail(ErrorCode::corrupt, "cannot be read or decompressed"); }

/// Reads a gzip-compressed snapshot, or an uncompressed one, which zlib passes through unchanged.
Status read_gzip_snapshot(const std::string& path, files::ServerState& state) {
  gzFile_s* const opened = ::gzopen(path.c_str(), "rb");
  if (opened == nullptr) {
    return fail(ErrorCode::io, "cannot be opened");
  }
  constexpr std::size_t kReadBytes = 1U << 20;
  const auto read = [&]() -> Result<std::string> {
    std::string bytes(kReadBytes, '\0');
    const int count = ::gzread(opened, bytes.data(), kReadBytes);
    if (count < 0) {
      return undecompressable();
    }
    bytes.resize(static_cast<std::size_t>(count));
    return bytes;
  };
  const Status outcome = files::read_snapshot_file(read, state);
  ::gzclose(opened);
  return outcome;
}

/// Reads `size` bytes, or fewer at the end of the file.
std::string next_bytes(std::ifstream& file, std::size_t size) {
  std::string bytes(size, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(size));
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

/// Reads and decompresses the next block, which is stored as a 4-byte big-endian size followed by the compressed bytes.
/// Returns an empty string at the end of the file.
Result<std::string> next_snappy_block(std::ifstream& file) {
  constexpr std::size_t kMaxBlockBytes = 16U << 20;  // ZooKeeper's blocks have 32 KiB
  const std::string head = next_bytes(file, sizeof(std::int32_t));
  if (head.empty()) {
    return head;
  }
  const auto size = static_cast<std::uint32_t>(tree::JuteReader(head).int32());
  const std::string block = size <= kMaxBlockBytes ? next_bytes(file, size) : "";
  std::size_t whole_size = 0;
  std::string bytes;
  if (!snappy::GetUncompressedLength(block.data(), block.size(), &whole_size) || whole_size > kMaxBlockBytes ||
      !snappy::Uncompress(block.data(), block.size(), &bytes)) {
    return undecompressable();
  }
  return bytes;
}

/// Reads a snapshot in the format of snappy-java's SnappyOutputStream: a header followed by blocks.
Status read_snappy_snapshot(const std::string& path, files::ServerState& state) {
  constexpr std::size_t kHeaderBytes = 16;  // the magic bytes and two versions
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    return fail(ErrorCode::io, "cannot be opened");
  }
  if (!next_bytes(file, kHeaderBytes).starts_with("\x82SNAPPY")) {
    return undecompressable();
  }
  return files::read_snapshot_file([&file] { return next_snappy_block(file); }, state);
}

}  // namespace

Status read_zookeeper_snapshot(const std::string& path, files::ServerState& state) {
  return path.ends_with(".snappy") ? read_snappy_snapshot(path, state) : read_gzip_snapshot(path, state);
}

}  // namespace quorate::zookeeper
