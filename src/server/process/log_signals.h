#pragma once
// SIGHUP, SIGUSR1 and SIGUSR2 reopen the log files, and never end the process. Rotation tools send any of them.
//
// Invariant: the signals are blocked in all threads, and one thread waits for them. So they interrupt no system call,
// and have an effect even while the member starts or waits to join.

#include <atomic>
#include <thread>

#include "server/logging/event_log.h"

namespace quorate::server {

/// Call it before the process starts any thread. A signal then stays pending until there is a LogSignals.
void block_log_signals();

class LogSignals {
 public:
  /// Reports each signal to `outputs`. Requires block_log_signals().
  LogSignals(const LogOptions& options, const LogSinks& outputs);
  ~LogSignals();
  LogSignals(const LogSignals&) = delete;
  LogSignals& operator=(const LogSignals&) = delete;

 private:
  void run();

  EventLog log_;  ///< its own, because an EventLog belongs to one thread
  std::atomic<bool> is_ending_{false};
  std::thread thread_;
};

}  // namespace quorate::server
