#pragma once
// Decides where the next durable write runs: on the sync thread or on the loop.
//
// Passing a write to another thread costs two wake-ups, about as much as a fast write itself. This pays off while the
// loop has other work. But during a sequence of small, fast writes the loop would only wait, so it does the write
// itself (docs/internals/decisions/sync-on-the-loop.md).
// Invariants:
// 1. A large write never runs on the loop. The limit is higher while the load is light.
// 2. After a slow or large write, all writes use the thread until kMinFastWrites in a row were small and fast.
// A disk stall during a write on the loop also stops the node's heartbeats, so the other nodes soon elect a new leader.
// Owned by PosixFiles, on the loop.

#include <cstddef>

#include "base/time.h"

namespace quorate::posix {

class SyncPolicy {
 public:
  static constexpr std::size_t kSmallBytes = 4U << 10;
  static constexpr std::size_t kSmallBytesAtLightLoad = 64U << 10;
  static constexpr Duration kLoadWindow = std::chrono::milliseconds(100);
  static constexpr Duration kQuick = std::chrono::milliseconds(2);
  static constexpr unsigned kMinFastWrites = 16;

  /// `quick`: a write may run on the loop only while the average write latency is at most this.
  explicit SyncPolicy(Duration quick = kQuick) : quick_(quick) {}

  /// Called before a write of `bytes` bytes. Returns true if the write should run on the loop.
  [[nodiscard]] bool is_loop_for(std::size_t bytes) {
    if (bytes > (is_load_light_ ? kSmallBytesAtLightLoad : kSmallBytes)) {
      fast_writes_ = 0;
    }
    return fast_writes_ >= kMinFastWrites && average_ <= quick_;
  }
  /// Records the latency of a completed write, including its sync.
  void on_written(Duration took) {
    fast_writes_ += fast_writes_ < kMinFastWrites ? 1 : 0;
    average_ += (took - average_) / 8;
  }
  /// Records the load. `work` is the total time so far of the loop's iterations and of the sync thread's writes. The
  /// load is light if one thread could do both, and still be idle for a quarter of the time.
  void on_load(Instant now, Duration work) {
    if (now - window_began_ >= kLoadWindow) {
      is_load_light_ = work - work_before_window_ <= (now - window_began_) / 4 * 3;
      window_began_ = now;
      work_before_window_ = work;
    }
  }

 private:
  Duration quick_;
  Duration average_{};        ///< moving average of the write latency
  unsigned fast_writes_ = 0;  ///< number of small, fast writes in a row
  bool is_load_light_ = false;
  Instant window_began_;
  Duration work_before_window_{};
};

}  // namespace quorate::posix
