#pragma once
// SIGHUP, SIGUSR1 and SIGUSR2 reopen the log files, and never end the process. Rotation tools send any of them.
// SIGHUP also reloads the settings.
//
// Invariant: the signals are blocked in all threads, and one thread waits for them. So they interrupt no system call,
// and have an effect even while the member starts or waits to join.

#include <atomic>
#include <functional>
#include <thread>

#include "server/logging/event_log.h"
#include "server/process/reload_request.h"

namespace quorate::server {

/// Call it before the process starts any thread. A signal then stays pending until there is a LogSignals.
void block_log_signals();

class LogSignals {
 public:
  static constexpr const char* kThreadName = "log-signals";

  /// Reports each signal to the outputs of `log`, which outlives this object. `reload` runs on the signals' thread.
  /// Requires block_log_signals().
  LogSignals(LogFormat format, const EventLog& log, std::function<ReloadOutcome()> reload);
  ~LogSignals();
  LogSignals(const LogSignals&) = delete;
  LogSignals& operator=(const LogSignals&) = delete;

 private:
  void run();

  const EventLog& of_loop_;
  EventLog log_;  ///< its own, because an EventLog belongs to one thread
  const std::function<ReloadOutcome()> reload_;
  std::atomic<bool> is_ending_{false};
  std::thread thread_;
};

}  // namespace quorate::server
