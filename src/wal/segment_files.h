#pragma once
// The files of the log: live segments, the next one, and spares.
//
// A file is never renamed: its header says which segment it is. So switching to the next segment needs no directory
// sync.
// Invariants:
// 1. The next segment's header is durable before its first frame.
// 2. A header is written only over a file that no live segment uses.
// 3. At most one header write and one preparation run at a time.
// 4. A file with an unreadable block gets no further frames, and is deleted instead of recycled.
// Owned by the log, on its loop.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "env/files.h"
#include "wal/log.h"
#include "wal/log_format.h"
#include "wal/unreadable_blocks.h"

namespace quorate::wal {

/// One open file of the log.
struct SegmentFile {
  std::uint32_t number = 0;  ///< the number in the file's name
  std::unique_ptr<env::File> file;
  std::uint64_t size = 0;                   ///< the preallocated size of the file
  SegmentHeader header;                     ///< set for a live segment and for the next one
  std::uint64_t end = kSegmentHeaderBytes;  ///< where the next batch begins
  std::uint32_t reads = 0;                  ///< number of reads in progress; the file must stay open until they finish
  UnreadableBlocks unreadable;              ///< as recovery has found them
};

class SegmentFiles {
 public:
  /// `changed` is called when the next segment is ready, or with the reason why it cannot be prepared.
  SegmentFiles(env::FileSystem& files, std::string directory, const LogOptions& options, Callback<Status> changed)
      : files_(files), directory_(std::move(directory)), options_(options), changed_(changed) {}

  [[nodiscard]] static std::string name_of(std::uint32_t number);
  [[nodiscard]] static std::optional<std::uint32_t> number_of(std::string_view name);
  [[nodiscard]] std::string path_of(std::uint32_t number) const { return directory_ + "/" + name_of(number); }

  /// Blocking operations, used only by recovery.
  [[nodiscard]] Result<SegmentFile> create_blocking(std::uint64_t size);
  [[nodiscard]] Status write_header_blocking(SegmentFile& segment);
  void adopt_live(SegmentFile segment) { live_.push_back(std::make_unique<SegmentFile>(std::move(segment))); }
  void adopt_spare(SegmentFile segment);
  void saw_number(std::uint32_t number) { last_number_ = last_number_ < number ? number : last_number_; }

  [[nodiscard]] SegmentFile& active() { return *live_.back(); }
  [[nodiscard]] SegmentFile* find(std::uint64_t sequence);
  [[nodiscard]] std::size_t live_count() const { return live_.size(); }
  [[nodiscard]] std::uint64_t oldest_sequence() const { return live_.front()->header.sequence; }
  [[nodiscard]] bool next_ready() const { return next_ready_; }
  /// True if a header could not be written: the file cannot be used, and the log cannot continue.
  [[nodiscard]] bool header_failed() const { return header_failed_; }

  /// Prepares the next segment and the spare files if they are missing. `first_live`, the oldest segment still in use,
  /// goes into new headers and must already be durable. Unless the log is waiting for the next segment (`needed`), the
  /// call does not retry after a failure (disk full), and creates no file if an old one can probably be reused soon.
  void prepare(std::uint64_t first_live, bool needed = false);
  /// Activates the next segment, which must be ready.
  void activate_next();
  /// Recycles the segments below `sequence`, which must be durably obsolete, as spares. Returns how many were released.
  std::size_t release_below(std::uint64_t sequence);

  /// Calls env::File::drop_cache() for all live segments.
  void drop_caches();

  /// Retires all present files: each is deleted instead of recycled. The next segment stays, so that the log can always
  /// continue.
  void retire_files();
  /// Ends the effect of retire_files().
  void keep_files() { last_retired_ = 0; }
  /// True if the live segment with this sequence number is in a retired file.
  [[nodiscard]] bool is_retired(std::uint64_t sequence) const;
  /// Files are used in order, so the retired ones are the oldest segments.
  [[nodiscard]] bool has_retired_files() const { return is_retired(oldest_sequence()); }

 private:
  [[nodiscard]] bool expects_spare() const;
  void write_next_header(std::uint64_t first_live);
  void on_header_written(std::uint64_t token, Status status);
  void on_prepared(std::uint64_t number, Status status);

  env::FileSystem& files_;
  const std::string directory_;
  const LogOptions& options_;
  const Callback<Status> changed_;
  /// The bytes of the header write in progress. Declared before the files, whose destructors wait for that write.
  std::string header_bytes_;
  ByteView header_part_;
  std::deque<std::unique_ptr<SegmentFile>> live_;  ///< oldest first; the last is active
  std::unique_ptr<SegmentFile> next_;
  bool next_ready_ = false;
  bool header_failed_ = false;
  std::vector<std::unique_ptr<SegmentFile>> spares_;
  std::uint32_t last_number_ = 0;
  std::uint32_t last_retired_ = 0;  ///< the files up to this number are retired
  std::uint64_t first_live_ = 0;
  bool preparing_ = false;
  bool prepare_failed_ = false;
};

}  // namespace quorate::wal
