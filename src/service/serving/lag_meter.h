#pragma once
// Measures how far a member is behind the others, in time: for how long it has known of an entry that half of the
// voters have applied, without applying it too.
//
// Invariants:
//   1. The lag is relative. If all members are equally slow, none lags.
//   2. The lag grows only while another member could serve this one's clients.
// Pure. Owned by a ServingState.

#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace quorate::service {

/// How far the members of a group have got.
struct GroupProgress {
  LogIndex median;         ///< at least half of the voters that report have applied this index
  LogIndex newest_served;  ///< the highest applied index among the other members that serve
};

class LagMeter {
 public:
  /// Lags above `max_lag` are not told apart.
  explicit LagMeter(Duration max_lag) : max_lag_(max_lag) {}

  /// Call it several times per `max_lag`. `progress` is none without a quorum, and if no other member serves. The lag
  /// then stands still, and becomes zero after `max_lag`.
  void observe(std::optional<GroupProgress> progress, Duration elapsed);
  /// The lag of a member that has applied `applied`.
  [[nodiscard]] Duration lag_at(LogIndex applied) const;

 private:
  /// An earlier value of GroupProgress::median.
  struct Mark {
    LogIndex index;
    Duration age{};
  };

  Duration max_lag_;
  std::vector<Mark> marks_;  ///< the oldest first
  Duration alone_for_{};     ///< since the last observation with progress
};

}  // namespace quorate::service
