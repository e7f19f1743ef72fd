#pragma once
// The rule by which an overloaded node refuses requests that would miss their deadline
// (docs/internals/design/overload.md#admission). Each queue of requests applies it with its own latency.
//
// Pure.

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>

#include "base/time.h"

namespace quorate::env {

/// The allowance for the delays that a node cannot see, in the network and in the client.
[[nodiscard]] constexpr Duration unseen_delay(Duration timeout) {
  return std::min<Duration>(std::chrono::milliseconds(250), timeout / 4);
}

/// True if a request that arrived at `began`, and is expected to end at `now + expected`, will probably be too late.
/// False without a deadline, and if `began` is unknown.
[[nodiscard]] constexpr bool misses_deadline(Instant began, Instant deadline, Instant now, Duration expected) {
  if (deadline == Instant::max() || began == Instant()) {
    return false;
  }
  return deadline - now < expected + expected / 2 + unseen_delay(deadline - began);
}

/// The time that a queue's requests take once they have left it. One request at a time is measured.
class LatencySampler {
 public:
  /// False while a request is being measured.
  [[nodiscard]] bool is_idle() const { return !began_; }
  void begin(Instant now) { began_ = now; }
  void end(Instant now) { last_ = {last_[1], now - std::exchange(began_, std::nullopt).value_or(now)}; }
  /// Ends the measurement of a request whose client has left. It would have taken longer, so it lowers no estimate.
  void abandon(Instant now) {
    end(now);
    last_[1] = std::max(last_[0], last_[1]);
  }
  /// Ends the measurement of a request that has not run.
  void discard() { began_.reset(); }
  /// One slow request, as in an election, does not raise it.
  [[nodiscard]] Duration latency() const { return std::min(last_[0], last_[1]); }

 private:
  std::optional<Instant> began_;
  std::array<Duration, 2> last_{};
};

}  // namespace quorate::env
