#pragma once
// Archives the log of one service for one backup, on its own thread. So neither a snapshot nor an outage of another
// service delays it.

#include <atomic>
#include <thread>

#include "backup/member_client.h"

namespace quorate::backup_cli {

class LogThread {
 public:
  LogThread(const MemberClient& members, archive::ObjectStore& store, const archive::Part& part, const Options& options)
      : members_(members), listeners_(members), archiver_(members_, store, part), options_(options) {}

  /// Call it before start(), to say where the log begins.
  [[nodiscard]] archive::Archiver& archiver() { return archiver_; }
  /// The destructor waits for a last round, so that this log overlaps that of the next backup.
  void start() { thread_ = std::jthread(std::bind_front(&LogThread::run, this)); }

  std::atomic<bool> is_restorable = false;  ///< set it once the backup has its manifest
  std::atomic<bool> has_ended = false;      ///< the log cannot be continued

 private:
  void run(const std::stop_token& stop);

  MemberClient members_;
  MemberClient listeners_;  ///< for reports, which wait for hung members on yet another thread
  archive::Archiver archiver_;
  const Options& options_;
  std::jthread thread_;
};

/// Prints a line with the time to stderr.
void log_line(const std::string& text);

}  // namespace quorate::backup_cli
