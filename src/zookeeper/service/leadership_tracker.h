#pragma once
// Measures how long this server was without a leader, and how long it has been the leader, for ZooKeeper's election
// metrics.
//
// Owned by the service, on the loop.

#include <cstdint>

#include "base/histogram.h"
#include "base/ids.h"
#include "base/time.h"
#include "service/engine/leader_tracker.h"

namespace quorate::zookeeper {

/// Totals since the server started. The histograms are in nanoseconds.
struct LeadershipStats {
  std::uint64_t losses = 1;  ///< number of periods without a known leader, including startup
  /// The time without a known leader before each new leader; 0 if one leader directly succeeded another.
  Histogram elections{kFineLatencyBounds};
  Histogram outages{kFineLatencyBounds};      ///< like `elections`, excluding the one at startup
  Histogram own_outages{kFineLatencyBounds};  ///< the outages that ended because this server became leader
  std::uint64_t commits = 0;  ///< log entries that this server proposed as leader, and that are committed
  Duration leads_for{};       ///< how long this server has been the leader; 0 if it is not
};

class LeadershipTracker {
 public:
  explicit LeadershipTracker(Instant began) : lost_(began) {}

  /// Call it whenever the leader may have changed. `last` is the last log index, `committed` the commit index.
  void update(const service::LeaderTracker& leadership, LogIndex last, LogIndex committed, Instant now);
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
  LogIndex led_from_;  ///< the last log index when this server became leader
};

}  // namespace quorate::zookeeper
