#pragma once
// Files on a real file system, below one data directory.
//
// Invariants:
// 1. A durable write is pwritev and fdatasync, one write at a time. It runs on the sync thread, so that a disk that
//    stalls does not block the loop. It completes on the loop.
// 2. Files are prepared and closed on the background thread and read on the reader thread, so neither delays the other.
// 3. No callback runs after the file or the file system was destroyed. Destroying a file waits for its durable write,
//    so the caller's bytes may be freed after that.
// 4. Directories get mode 0700 and files 0600. A file is never a symbolic link; a directory may be one (--wal-dir).
// 5. A short write is continued; a failed write is never repeated.
// Owned by `server`, on the loop. Paths are relative to the data directory.

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/histogram.h"
#include "base/result.h"
#include "env/files.h"
#include "env/posix/descriptor.h"
#include "env/posix/inode_wait.h"
#include "env/posix/loop.h"
#include "env/posix/worker_thread.h"

namespace quorate::posix {

/// Statistics of all durable writes, for metrics. Any thread may read them.
struct FileStats {
  std::atomic<std::uint64_t> written_bytes{0};  ///< total bytes passed to write_durably()
  std::atomic<std::uint64_t> syncs{0};
  std::atomic<std::uint64_t> sync_nanoseconds{0};          ///< total time of writes and syncs
  std::atomic<std::uint64_t> longest_sync_nanoseconds{0};  ///< reset by PosixFiles::take_longest_sync()
  /// When the write in progress began, in nanoseconds of the monotonic clock; 0: there is none.
  std::atomic<std::int64_t> writing_since{0};
};

/// Latency histograms of the write and sync steps of durable writes. Use only on the loop.
struct WriteTimes {
  Histogram writes{kLatencyBounds};
  Histogram syncs{kLatencyBounds};
};

class PosixFiles final : public env::FileSystem {
 public:
  /// Opens the directory `root`, which DataDirectory must have created and checked. `loop` outlives the result.
  [[nodiscard]] static Result<std::unique_ptr<PosixFiles>> open(const std::string& root, EventLoop& loop);
  ~PosixFiles() override;
  PosixFiles(const PosixFiles&) = delete;
  PosixFiles& operator=(const PosixFiles&) = delete;

  [[nodiscard]] Result<std::vector<std::string>> list(std::string_view directory) override;
  [[nodiscard]] Result<std::unique_ptr<env::File>> open(std::string_view path, env::OpenMode mode) override;
  [[nodiscard]] Status make_directory(std::string_view path) override;
  [[nodiscard]] Status rename(std::string_view from, std::string_view to) override;
  [[nodiscard]] Status remove(std::string_view path) override;
  [[nodiscard]] Status sync_directory(std::string_view directory) override;
  [[nodiscard]] env::DiskSpace space(std::string_view directory) override;
  void prepare_async(std::string path, std::uint64_t size, Callback<Status> done) override;

  [[nodiscard]] const FileStats& stats() const { return *stats_; }
  [[nodiscard]] const WriteTimes& write_times() const { return write_times_; }
  /// The longest durable write since the last call. Includes the elapsed time of a write in progress.
  [[nodiscard]] Duration take_longest_sync();
  /// Simulates a slow disk: each durable write takes `delay` longer.
  void delay_writes(Duration delay) { write_delay_ = delay; }

 private:
  class OpenFile;
  PosixFiles(Descriptor root, EventLoop& loop);

  const Descriptor root_;
  const std::shared_ptr<TaskRunner> task_runner_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop only
  const std::shared_ptr<FileStats> stats_ = std::make_shared<FileStats>();
  WriteTimes write_times_;
  Duration write_delay_{};
  InodeWait inode_wait_;
  WorkerThread syncing_{"log-sync"};
  WorkerThread reading_{"file-read"};
  WorkerThread background_{"file-background"};
};

}  // namespace quorate::posix
