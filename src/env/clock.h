#pragma once
// The node's clocks.

#include "base/time.h"

namespace quorate::env {

/// The time according to the wall clocks of the cluster's voters. Both bounds are equal if a majority agrees.
struct MajorityTime {
  WallTime earliest;  ///< a majority of the clocks has reached this time: use it to decide that something has expired
  WallTime latest;    ///< a majority of the clocks has not passed this time: use it as the start of a TTL
  /// False while fewer than a majority of the clocks are known. The bounds then cover all known clocks.
  bool has_majority = true;
};

class Clock {
 public:
  virtual ~Clock() = default;
  /// Monotonic: never goes backwards. It stops while the machine sleeps.
  [[nodiscard]] virtual Instant now() const = 0;
  /// The wall clock: may jump in both directions. No data may expire by it; see majority_time().
  [[nodiscard]] virtual WallTime wall() const = 0;
  /// Only the clock in a node's environment knows other clocks (node/context/majority_clock.h).
  [[nodiscard]] virtual MajorityTime majority_time() const {
    const WallTime own = wall();
    return {own, own};
  }
};

}  // namespace quorate::env
