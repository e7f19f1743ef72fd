#pragma once
// Measures over the last minute how long each of a node's links was saturated, and whether its event loop was busy.
//
// Pure: the caller has the clock, and its time must not decrease. Owned by the node.

#include <cstdint>
#include <deque>
#include <map>
#include <span>

#include "base/time.h"
#include "net/peer/mesh.h"
#include "node/health/report.h"

namespace quorate::health {

class LoadMeter {
 public:
  static constexpr Duration kWindow = std::chrono::minutes(1);
  /// The loop is busy if most timers run this late.
  static constexpr Duration kBusyLateness = std::chrono::milliseconds(10);

  /// Call it once a second. `lateness`: how late the loop ran the timer for this call.
  void observe(Instant now, Duration lateness, std::span<const peer::LinkStatus> links);
  /// Sets NodeReport::has_busy_loop, and the saturation of each peer's link.
  void complete(NodeReport& report) const;

 private:
  /// See peer::LinkStatus.
  struct Counters {
    Duration saturated{};
    std::uint64_t acknowledged_bytes = 0;
  };
  struct Sample {
    Instant at;
    bool is_late = false;
    std::map<NodeId, Counters> links{};
  };

  void complete_link(PeerReport& peer) const;

  std::deque<Sample> samples_;  ///< those within kWindow, oldest first
};

}  // namespace quorate::health
