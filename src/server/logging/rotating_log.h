#pragma once
// A log file that is rotated when full. File names and rules follow lumberjack, which etcd uses:
// etcd.log, etcd-2026-01-31T12-00-00.000.log, etcd-2026-01-31T12-00-00.000.log.gz.
//
// Invariants:
//   1. A line is never split over two files.
//   2. Old files are removed and compressed on a background thread, so the caller waits only for its own write.
//   3. If a new file cannot be created, logging continues in the old one.
//   4. A failed write throws, like those of spdlog's own sinks. The logger catches that, so the node continues.
// Shared by the logs that write to it; thread-safe.

#include <cstdint>
#include <mutex>
#include <string>

#include <spdlog/sinks/base_sink.h>

#include "env/posix/files.h"
#include "env/posix/worker_thread.h"
#include "server/logging/log_outputs.h"

namespace quorate::server {

class RotatingLog final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  [[nodiscard]] static Result<std::shared_ptr<RotatingLog>> open(const std::string& path, const LogRotation& rotation);

  RotatingLog(std::string path, const LogRotation& rotation) : path_(std::move(path)), rotation_(rotation) {}

  /// Waits until old files are removed and compressed. For tests.
  void drain() { worker_.drain(); }

 private:
  void sink_it_(const spdlog::details::log_msg& line) override;
  void flush_() override {}

  [[nodiscard]] Status open_file();
  void rotate();

  const std::string path_;
  const LogRotation rotation_;
  posix::Descriptor file_;
  std::uint64_t size_ = 0;
  bool ends_within_line_ = false;  ///< the disk became full in the middle of a line
  posix::WorkerThread worker_{"log-rotation"};
};

}  // namespace quorate::server
