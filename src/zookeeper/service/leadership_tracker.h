#pragma once
// Measures how long this server knew a leader, and led itself, for ZooKeeper's metrics about elections.
//
// Owned by the service, on the loop.

#include <cstdint>

#include "base/histogram.h"
#include "base/ids.h"
#include "base/time.h"
#include "service/leadership.h"

namespace quorate::zookeeper {

/// Since the start of the server. The histograms have nanoseconds.
struct LeadershipStats {
  std::uint64_t losses = 1;                   ///< how often no leader was known; the start is one of them
  Histogram elections{kFineLatencyBounds};    ///< how long no leader was known; 0: the next one was known at once
  Histogram outages{kFineLatencyBounds};      ///< like `elections`, without the one at the start
  Histogram own_outages{kFineLatencyBounds};  ///< the outages that ended because this server became leader
  std::uint64_t commits = 0;  ///< log entries that this server proposed as leader, and that are committed
  Duration leads_for{};       ///< 0: it does not lead
};

class LeadershipTracker {
 public:
  explicit LeadershipTracker(Instant began) : lost_(began) {}

  /// Call it whenever the leader may have changed. `last` and `committed` are indexes of the log.
  void update(const service::Leadership& leadership, LogIndex last, LogIndex committed, Instant now);
  [[nodiscard]] LeadershipStats stats(LogIndex committed, Instant now) const;

 private:
  void end_own_term(LogIndex committed);

  LeadershipStats stats_;
  NodeId leader_;
  Term term_;
  Instant lost_;  ///< when this node lost its leader
  bool had_leader_ = false;
  bool leads_ = false;
  Instant leads_since_;
  LogIndex led_from_;  ///< the last entry of earlier leaders
};

}  // namespace quorate::zookeeper
