#pragma once
// A log file that is rotated when full, or by another program such as logrotate. File names and rules follow
// lumberjack, which etcd uses: etcd.log, etcd-2026-01-31T12-00-00.000.log, etcd-2026-01-31T12-00-00.000.log.gz.
//
// Invariants:
//   1. A line is never split over two files.
//   2. Old files are removed and compressed on a background thread, so the caller waits only for its own write.
//   3. Each line goes to the file that has the path now. If that cannot be opened, logging continues in the old one,
//      unless it was deleted.
//   4. A failed write throws, like those of spdlog's own sinks. The logger catches that, so the node continues.
// Shared by the logs that write to it; thread-safe.

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include <spdlog/sinks/base_sink.h>
#include <sys/types.h>

#include "env/posix/files.h"
#include "env/posix/worker_thread.h"
#include "server/logging/log_outputs.h"

namespace quorate::server {

class RotatingLog final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  [[nodiscard]] static Result<std::shared_ptr<RotatingLog>> open(const std::string& path, const LogRotation& rotation);
  /// Opens a file that only other programs rotate.
  [[nodiscard]] static Result<std::shared_ptr<RotatingLog>> open(const std::string& path);
  /// Makes all logs of this process close the files that have been moved or deleted, without waiting for a line.
  /// Returns the first failure. May block.
  [[nodiscard]] static Status reopen_all();

  RotatingLog(std::string path, const std::optional<LogRotation>& rotation)
      : path_(std::move(path)), rotation_(rotation) {}

  /// Waits until old files are removed and compressed. For tests.
  void drain();

 private:
  void sink_it_(const spdlog::details::log_msg& line) override;
  void flush_() override {}

  [[nodiscard]] static Result<std::shared_ptr<RotatingLog>> start(std::shared_ptr<RotatingLog> log);
  [[nodiscard]] Status open_file();
  [[nodiscard]] Status follow_path();
  void rotate();

  const std::string path_;
  const std::optional<LogRotation> rotation_;
  posix::Descriptor file_;
  std::pair<dev_t, ino_t> file_id_;
  std::uint64_t size_ = 0;                     ///< counts toward the next rotation
  bool ends_within_line_ = false;              ///< the disk became full in the middle of a line
  std::optional<posix::WorkerThread> worker_;  ///< starts with the first rotation
};

}  // namespace quorate::server
