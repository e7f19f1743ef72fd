#pragma once
// The timers of one core. A follower resets its election timer on every message from its leader. To keep that cheap,
// the loop's timer is changed only if the new deadline is earlier. Otherwise the old timer fires and rearms itself for
// the remaining time.
//
// Invariants:
// 1. Each kind of timer fires at most once per set().
// 2. A timer never fires before the deadline of the last set(). If the process was stopped for a while, a late timer
//    fires once, not several times.
// 3. Nothing fires after stop().
// Owned by the replica's runtime, on the node's loop.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/callback.h"
#include "consensus/contract/effect.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "env/timer.h"

namespace quorate::group {

class CoreTimers {
 public:
  /// `fired` is called with a timer's kind when that timer expires.
  CoreTimers(env::Clock& clock, env::Loop& loop, env::Entropy& entropy, Callback<consensus::TimerKind> fired);

  /// Draws the delay uniformly from [min, max] and arms the timer, or rearms it.
  void set(const consensus::SetTimer& timer);
  void cancel(consensus::TimerKind kind);
  void stop();
  [[nodiscard]] bool any_armed() const {
    return std::ranges::any_of(slots_, [](const Slot& slot) { return slot.timer.is_armed(); });
  }

 private:
  struct Slot {
    Slot(env::Loop& loop, Callback<> fired) : timer(loop, fired) {}
    env::Timer timer;  ///< fires at `deadline` or earlier
    Instant deadline;
  };

  [[nodiscard]] Slot make_slot(env::Loop& loop, std::uint64_t kind);
  void on_fired(std::uint64_t kind);

  env::Clock& clock_;
  env::Entropy& entropy_;
  Callback<consensus::TimerKind> fired_;
  std::array<Slot, 4> slots_;  ///< indexed by TimerKind
};

}  // namespace quorate::group
