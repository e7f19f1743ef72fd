#pragma once
// The node's event loop: timers, and deferred work for the end of a loop iteration.
//
// A loop iteration first handles everything that was ready when it began. Then it runs the deferred work, which forms
// the batches: one log frame, one message per peer, one write per connection. All callbacks run on the loop.

#include <cstdint>
#include <optional>

#include "base/callback.h"
#include "base/time.h"

namespace quorate::env {

/// Identifies an armed timer. 0 is never used.
using TimerId = std::uint64_t;

/// Counters of CPU time. Only their differences have a meaning.
struct CpuTimes {
  double cores = 1;    ///< that the process may use; not a counter
  Duration idle{};     ///< of the machine's cores on which the process may run
  Duration process{};  ///< of all its threads
  Duration loop{};     ///< of the loop's thread
};

class Loop {
 public:
  virtual ~Loop() = default;

  /// Calls `fired` once, at or after `deadline`. If the deadline has passed, it fires in a later loop iteration, never
  /// inside arm().
  virtual TimerId arm(Instant deadline, Callback<> fired) = 0;
  /// After cancel() returns, the timer does not fire. Unknown and fired ids are ignored.
  virtual void cancel(TimerId timer) = 0;

  /// Calls `work` once at the end of the current loop iteration, after everything that was ready. Work that is deferred
  /// by deferred work runs in the same iteration, after the work that is already queued.
  virtual void defer(Callback<> work) = 0;

  /// Nullopt if they are unknown. It reads several files of the kernel, so call it only a few times a second.
  [[nodiscard]] virtual std::optional<CpuTimes> cpu_times() const { return std::nullopt; }
};

}  // namespace quorate::env
