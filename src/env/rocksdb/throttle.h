#pragma once
// Makes the engine's threads follow the rule of env/pacing.h: a thread pauses according to the CPU time that it has
// used.
//
// Thread-safe. Used in this folder only.

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "base/time.h"
#include "env/pacing.h"

namespace quorate::env {

class Throttle {
 public:
  /// It also applies to the pauses that have begun.
  void set_headroom(const Headroom& headroom);
  /// Sets the lowest urgency of all compactions. The reclaimer cannot pass one, because RocksDB's threads do its work.
  void set_compaction_urgency(double urgency) { compaction_urgency_ = urgency; }
  /// While an operator waits for them, compactions have at least kAwaited.
  void set_awaited(bool is_awaited) { is_awaited_ = is_awaited; }

  /// Pauses for the CPU time that this thread has used since its last call. Call it after each small piece of work.
  void pace(BackgroundWork work, double urgency = 0);
  /// The sum of all pauses of compactions.
  [[nodiscard]] Duration compaction_pauses() const { return Duration(compaction_pauses_); }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  Headroom headroom_;
  std::atomic<double> compaction_urgency_ = 0;
  std::atomic<bool> is_awaited_ = false;
  std::atomic<Duration::rep> compaction_pauses_ = 0;
};

}  // namespace quorate::env
