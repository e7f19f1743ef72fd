#pragma once
// A stream of any length in a file of checksummed blocks. Saved states and backups are such files.
//
// Invariants:
//   1. A reader returns no byte before it has verified the byte's block.
//   2. Each checksum covers all earlier blocks too, and an empty block ends the file. So a reader detects blocks that
//      are missing, reordered or from another file.
//   3. After the first error the stream fails, and status() or finish() has the error.
// Format: docs/internals/formats/library.md. The calls block. One thread at a time.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <streambuf>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "env/files.h"

namespace quorate::library {

inline constexpr std::size_t kMaxBlockBytes = 1U << 20;

/// Writes a new file from its beginning. It syncs periodically, so that a WAL sync never has to wait for the whole file
/// to reach the disk.
class FileAppender {
 public:
  explicit FileAppender(std::unique_ptr<env::File> file) : file_(std::move(file)) {}
  [[nodiscard]] Status append(ByteView bytes);
  [[nodiscard]] Status sync() { return file_->sync(); }
  [[nodiscard]] std::uint64_t size() const { return size_; }

 private:
  std::unique_ptr<env::File> file_;
  std::uint64_t size_ = 0;
};

class BlockWriter final : public std::streambuf {
 public:
  /// The stream fails once another thread sets `is_cancelled`, which outlives the writer.
  BlockWriter(std::unique_ptr<env::File> file, std::size_t block_bytes, const std::atomic<bool>& is_cancelled);

  void write(ByteView bytes) { sputn(bytes.data(), static_cast<std::streamsize>(bytes.size())); }
  /// Ends the file, and makes its content durable.
  [[nodiscard]] Status finish();
  [[nodiscard]] const Status& status() const { return status_; }
  [[nodiscard]] std::uint64_t size() const { return file_.size(); }

 private:
  int_type overflow(int_type next) override;
  void write_block();

  FileAppender file_;
  const std::atomic<bool>& is_cancelled_;
  std::string block_;  ///< the current block: room for its header, followed by the streambuf's put area
  std::uint32_t sum_ = 0;
  Status status_;
};

class BlockReader final : public std::streambuf {
 public:
  /// `name` identifies the file in error messages.
  BlockReader(std::unique_ptr<env::File> file, std::string name) : file_(std::move(file)), name_(std::move(name)) {}

  /// Reads `size` bytes. Returns fewer at the end of the stream, or after an error.
  [[nodiscard]] std::string read(std::size_t size);
  /// Reads the rest of the file and verifies its checksums.
  [[nodiscard]] Status finish();
  /// The error that stopped reading, if any; ErrorCode::corrupt if the file is damaged.
  [[nodiscard]] const Status& status() const { return status_; }
  /// The checksum and the size of the blocks so far.
  [[nodiscard]] std::uint32_t sum() const { return sum_; }
  [[nodiscard]] std::uint64_t size() const { return offset_; }

 private:
  int_type underflow() override;
  [[nodiscard]] Status read_block();

  std::unique_ptr<env::File> file_;
  const std::string name_;
  std::string block_;  ///< the last byte of the previous block, for unget(), followed by the current block
  std::uint64_t offset_ = 0;
  std::uint32_t sum_ = 0;
  bool is_at_end_ = false;
  Status status_;
};

}  // namespace quorate::library
