#pragma once
// The node's clocks.

#include "base/time.h"

namespace quorate::env {

class Clock {
 public:
  virtual ~Clock() = default;
  /// Monotonic: never goes backwards. It stops while the machine sleeps.
  [[nodiscard]] virtual Instant now() const = 0;
  /// The wall clock: may jump in both directions. Only for display and for timestamps in commands.
  [[nodiscard]] virtual WallTime wall() const = 0;
};

}  // namespace quorate::env
