#pragma once
// Decides when a leader may propose a costly command (docs/internals/design/overload.md#fair-queues).
//
// Invariants:
//   1. At most one costly command is unapplied, even if its client has stopped waiting for it.
//   2. If both cheap and costly commands have waited for it, the next costly one waits about as long as it took.
//   3. A new costly command does not overtake all those that wait.
// Owned by the WriteRouter, on the loop.

#include <algorithm>
#include <cstdint>

#include "base/ids.h"
#include "base/time.h"
#include "group/state_machine/command.h"

namespace quorate::service {

class CostlyCommandGate {
 public:
  /// A command is costly from this Cost::work, which takes about 60 ms.
  static constexpr std::uint64_t kMinWork = 2'000'000;
  /// A command may also have been slow because there was no quorum.
  static constexpr Duration kMaxPause = std::chrono::seconds(15);

  /// `last`: the end of the log. The entries up to there may be costly.
  explicit CostlyCommandGate(LogIndex last = {}) : costly_(last) {}

  /// True if a costly command may follow the entry `last`. A command that waits must ask again regularly, because these
  /// calls measure how long the previous one takes.
  [[nodiscard]] bool admits(const group::RequestOrigin& request, LogIndex applied, LogIndex last, Instant now) {
    if (applied < costly_ && last > costly_) {
      opens_ = now + std::min(now - std::min(proposed_, now), kMaxPause);
    }
    if (now >= reserved_until_ || request == next_) {
      next_ = request;
      reserved_until_ = now + kReservation;
    }
    return request == next_ && applied >= costly_ && now >= opens_;
  }
  void on_proposed(LogIndex index, Instant now) {
    costly_ = index;
    proposed_ = now;
    reserved_until_ = now;
  }

 private:
  /// A command loses its turn if it has not asked for this long.
  static constexpr Duration kReservation = std::chrono::milliseconds(500);

  LogIndex costly_;
  Instant proposed_ = Instant::max();
  Instant opens_ = Instant::min();
  group::RequestOrigin next_;
  Instant reserved_until_ = Instant::min();
};

}  // namespace quorate::service
