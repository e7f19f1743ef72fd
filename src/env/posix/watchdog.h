#pragma once
// A thread that sends stream keepalives during a long, CPU-bound loop iteration
// (docs/internals/design/faults.md#busy-event-loops).
//
// Invariants:
// 1. It sends only while the loop's thread uses CPU time. No keepalives are sent while the loop waits for a stalled
//    disk.
// 2. A stream is never called after its Registration was reset.
// Owned by the event loop, and called only from its thread. The thread starts with the first registration.

#include <atomic>
#include <condition_variable>
#include <ctime>
#include <functional>
#include <list>
#include <memory>
#include <mutex>

#include "base/time.h"
#include "env/posix/worker_thread.h"
#include "env/transport.h"

namespace quorate::posix {

class Watchdog {
 public:
  /// Resetting the registration stops the keepalive.
  using Registration = std::shared_ptr<void>;

  Watchdog() = default;
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  /// Calls `stream.send_now()` on the watchdog's thread, as configured by `keepalive`.
  [[nodiscard]] Registration add(env::Stream& stream, const env::Keepalive& keepalive);

  void begin_iteration(Instant now) { began_.store(now, std::memory_order_relaxed); }
  void end_iteration() { begin_iteration(Instant::max()); }

 private:
  struct Entry {
    env::Stream& stream;
    env::Keepalive keepalive;
  };

  void run(clockid_t cpu_clock);

  std::atomic<Instant> began_ = Instant::max();
  std::mutex mutex_;
  std::condition_variable wake_;
  std::list<Entry> entries_;
  bool is_stopping_ = false;
  std::unique_ptr<WorkerThread> thread_;
};

}  // namespace quorate::posix
