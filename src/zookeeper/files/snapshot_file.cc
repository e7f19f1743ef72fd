#include "zookeeper/files/snapshot_file.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include <snappy.h>
#include <unistd.h>
#include <zlib.h>

#include "env/posix/input/input_file.h"
#include "env/posix/process_limits.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {
namespace {

using NextBytes = std::function<Result<std::string>()>;

std::unexpected<Error> undecompressable() { return fail(ErrorCode::corrupt, "cannot be read or decompressed"); }

Status read_within_memory(const NextBytes& next, files::ServerState& state) {
  const auto read = [&next]() -> Result<std::string> {
    QUORATE_TRY(check_memory_for_tree());
    return next();
  };
  return files::read_snapshot_file(read, state);
}

/// Reads a gzip-compressed snapshot, or an uncompressed one, which zlib passes through unchanged.
Status read_gzip_snapshot(posix::InputFile file, files::ServerState& state) {
  const posix::Descriptor descriptor = std::move(file).release();
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> opened(::gzdopen(::dup(descriptor.get()), "rb"), ::gzclose);
  if (opened == nullptr) {
    return fail(ErrorCode::io, "cannot be opened");
  }
  constexpr std::size_t kReadBytes = 64U << 10;
  const auto read = [&]() -> Result<std::string> {
    std::string bytes(kReadBytes, '\0');
    const int count = ::gzread(opened.get(), bytes.data(), kReadBytes);
    if (count < 0) {
      return undecompressable();
    }
    bytes.resize(static_cast<std::size_t>(count));
    return bytes;
  };
  return read_within_memory(read, state);
}

/// Reads and decompresses the block at `offset`, and advances that. A block is stored as a 4-byte big-endian size
/// followed by the compressed bytes. Returns an empty string at the end of the file.
Result<std::string> next_snappy_block(const posix::InputFile& file, std::uint64_t& offset) {
  constexpr std::size_t kMaxBlockBytes = 16U << 20;  // ZooKeeper's blocks have 32 KiB
  Result<std::string> head = file.read(offset, sizeof(std::int32_t));
  if (!head || head->empty()) {
    return head;
  }
  const auto size = static_cast<std::uint32_t>(tree::JuteReader(*head).int32());
  const Result<std::string> block = file.read(offset + head->size(), size <= kMaxBlockBytes ? size : 0);
  QUORATE_TRY(block);
  offset += head->size() + block->size();
  std::size_t whole_size = 0;
  std::string bytes;
  if (!snappy::GetUncompressedLength(block->data(), block->size(), &whole_size) || whole_size > kMaxBlockBytes ||
      !snappy::Uncompress(block->data(), block->size(), &bytes)) {
    return undecompressable();
  }
  return bytes;
}

/// Reads a snapshot in the format of snappy-java's SnappyOutputStream: a header followed by blocks.
Status read_snappy_snapshot(const posix::InputFile& file, files::ServerState& state) {
  constexpr std::size_t kHeaderBytes = 16;  // the magic bytes and two versions
  const Result<std::string> header = file.read(0, kHeaderBytes);
  QUORATE_TRY(header);
  if (!header->starts_with("\x82SNAPPY")) {
    return undecompressable();
  }
  std::uint64_t offset = kHeaderBytes;
  return read_within_memory([&] { return next_snappy_block(file, offset); }, state);
}

}  // namespace

Status check_memory_for_tree() {
  static const std::uint64_t max_bytes = [] {
    const std::uint64_t machine_bytes = posix::machine_memory_bytes();
    return std::min(posix::cgroup_memory_bytes().value_or(UINT64_MAX),
                    machine_bytes == 0 ? UINT64_MAX : machine_bytes) /
           4 * 3;
  }();
  if (posix::anonymous_memory_bytes() > max_bytes) {
    return fail(ErrorCode::invalid,
                "its znodes need more than " + std::to_string(max_bytes) + " bytes, three quarters of the memory",
                "if the tree is really that large, import it with more memory");
  }
  return {};
}

Status read_zookeeper_snapshot(const std::string& path, files::ServerState& state) {
  Result<posix::InputFile> file = posix::InputFile::open(path);
  if (!file) {
    return fail(ErrorCode::io, file.error().text);
  }
  if (file->size_bytes() == 0) {  // zlib would ignore the size, and a file in /proc has none
    return fail(ErrorCode::corrupt, "the file is empty");
  }
  return path.ends_with(".snappy") ? read_snappy_snapshot(*file, state) : read_gzip_snapshot(std::move(*file), state);
}

}  // namespace quorate::zookeeper
