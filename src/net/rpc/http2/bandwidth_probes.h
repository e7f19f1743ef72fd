#pragma once
// Paces the acknowledgements of gRPC-Go's bandwidth probes.
//
// That client sends a PING whenever it receives data and has no such PING outstanding. It enlarges its flow-control
// window if two thirds of the window, so at least 42 KiB, arrive before the acknowledgement. A larger window helps
// only if responses queue up. Otherwise the probes just triple the packets of each response or watch event. A later
// acknowledgement means fewer probes.
// Other PINGs, such as keepalives, have another payload and are acknowledged at once.
// Owned by Framing.

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/time.h"

namespace quorate::rpc {

class BandwidthProbes {
 public:
  /// `bdpPing` in gRPC-Go's internal/transport/bdp_estimator.go.
  static constexpr std::array<std::uint8_t, 8> kPayload = {2, 4, 16, 16, 9, 14, 7, 7};
  /// A probe is due this long after the last acknowledgement, or as soon as this many response bytes are queued.
  static constexpr Duration kInterval = std::chrono::milliseconds(100);
  static constexpr std::size_t kBacklogBytes = 42U << 10;

  /// Holds a received probe. Returns false if one is held already; the caller then acknowledges the new one.
  [[nodiscard]] bool hold() { return !std::exchange(is_held_, true); }

  /// Returns true, once, when the held probe must be acknowledged.
  [[nodiscard]] bool take_due(Instant now, std::size_t queued_bytes) {
    if (!is_held_ || (now < due_at_ && queued_bytes < kBacklogBytes)) {
      return false;
    }
    is_held_ = false;
    due_at_ = now + kInterval;
    return true;
  }

 private:
  bool is_held_ = false;
  Instant due_at_;
};

}  // namespace quorate::rpc
