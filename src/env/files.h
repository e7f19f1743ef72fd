#pragma once
// The file operations that the log and the snapshots need. Paths are relative to the node's data directory.
//
// Crash semantics: until write_durably() reports success, any subset of the unsynced writes may be on the disk, torn at
// any sector. Creating, renaming or removing a file is durable only after sync_directory(). Blocking calls are for
// recovery and background work; the loop uses only the asynchronous ones. A failed durable write is never retried,
// because the kernel may have dropped the dirty pages: the caller must stop.
// A read that touches an unreadable block fails with ErrorCode::corrupt (env/read_errors.h).

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/result.h"

namespace quorate::env {

/// The unit in which a file becomes unreadable. A write of a part of such a block fails too, because it needs the rest.
inline constexpr std::uint64_t kFileBlockBytes = 4096;

class File {
 public:
  virtual ~File() = default;

  /// Writes the parts contiguously at `offset` and makes them durable; then calls `done` on the loop. `parts` (the
  /// views and the bytes) must stay valid until then. At most one call is in flight per file.
  virtual void write_durably(std::uint64_t offset, std::span<const ByteView> parts, Callback<Status> done) = 0;

  /// Reads up to `size` bytes at `offset` on another thread, then calls `done` on the loop. Returns fewer bytes at the
  /// end of the file.
  virtual void read_async(std::uint64_t offset, std::size_t size, Callback<Result<Buffer>> done) = 0;

  /// Makes later calls of read_async() read the device, by dropping the file's synced pages from the kernel's cache.
  virtual void drop_cache() {}

  /// Blocking. Returns fewer bytes at the end of the file.
  [[nodiscard]] virtual Result<std::string> read(std::uint64_t offset, std::size_t size) = 0;
  /// Blocking. Writes without making the bytes durable.
  [[nodiscard]] virtual Status write(std::uint64_t offset, ByteView bytes) = 0;
  /// Blocking fdatasync.
  [[nodiscard]] virtual Status sync() = 0;
  [[nodiscard]] virtual Result<std::uint64_t> size() const = 0;
};

enum class OpenMode : std::uint8_t { existing, create_new };

struct DiskSpace {
  std::uint64_t free_bytes = 0;   ///< available to this process
  std::uint64_t total_bytes = 0;  ///< 0: unknown
  std::uint64_t free_inodes = 0;
  std::uint64_t total_inodes = 0;  ///< 0: unknown, or not limited
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  /// Names directly under `directory` ("" is the data directory), sorted.
  [[nodiscard]] virtual Result<std::vector<std::string>> list(std::string_view directory) = 0;
  [[nodiscard]] virtual Result<std::unique_ptr<File>> open(std::string_view path, OpenMode mode) = 0;
  [[nodiscard]] virtual Status make_directory(std::string_view path) = 0;
  [[nodiscard]] virtual Status rename(std::string_view from, std::string_view to) = 0;
  [[nodiscard]] virtual Status remove(std::string_view path) = 0;
  /// Makes the creations, renames and removals in `directory` durable.
  [[nodiscard]] virtual Status sync_directory(std::string_view directory) = 0;

  /// The space of the file system that holds `directory`, or the data directory if that does not exist. Does no disk
  /// I/O.
  [[nodiscard]] virtual DiskSpace space(std::string_view /*directory*/) { return {}; }

  /// On another thread, creates `path` with `size` zero bytes, and makes the file and its name durable. Then calls
  /// `done` on the loop. Later writes to the file change no metadata.
  virtual void prepare_async(std::string path, std::uint64_t size, Callback<Status> done) = 0;
};

}  // namespace quorate::env
