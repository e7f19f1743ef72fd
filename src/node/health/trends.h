#pragma once
// Adds to a node's report the conditions that only show over time: lagging members, persistent clock skew, a recently
// slow disk, and restarts.
//
// Pure: the caller has the clock, and its time must not decrease. Owned by the node.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "base/time.h"
#include "node/health/report.h"

namespace quorate::health {

/// True if less than 2 GiB and less than a tenth of the disk are free.
[[nodiscard]] bool is_nearly_full(std::uint64_t free_bytes, std::uint64_t total_bytes);

class Trends {
 public:
  /// A member counts as behind if it still lacks an entry that was committed this long ago.
  static constexpr Duration kBehind = std::chrono::seconds(15);
  static constexpr Duration kClockOffset = std::chrono::seconds(1);  ///< the same limit as in etcd
  /// A clock offset must last this long to be reported, because a single delayed heartbeat can look like an offset.
  static constexpr Duration kClockGracePeriod = std::chrono::seconds(3);
  static constexpr Duration kSlowDiskMemory = std::chrono::minutes(1);
  static constexpr Duration kRestartMemory = std::chrono::minutes(10);
  /// A disk that is half full counts as nearly full if it will reach its reserve within this time.
  static constexpr Duration kDiskWarningTime = std::chrono::minutes(10);

  explicit Trends(Duration election_timeout) : election_timeout_(election_timeout) {}

  /// Records `took`, the duration of the longest log sync since the last call.
  void note_sync(Instant now, Duration took);
  /// Fills in the fields of `report` that depend on earlier reports. Call it at least about once a second.
  void complete(Instant now, NodeReport& report);

 private:
  /// A sample of the commit index, which a member must reach within kBehind.
  struct Target {
    LogIndex match;
    Instant since;
  };

  void complete_progress(Instant now, NodeReport& report);
  void complete_disk(Instant now, DiskReport& disk);
  void complete_resources(NodeReport& report);
  void complete_clocks(Instant now, NodeReport& report);
  void complete_restarts(Instant now, NodeReport& report);

  const Duration election_timeout_;
  std::map<std::pair<GroupId, NodeId>, std::deque<Target>> targets_;  ///< those not reached yet, oldest first
  std::map<NodeId, Instant> clocks_apart_;  ///< since when each node's clock has differed from ours
  std::optional<Instant> slow_sync_;        ///< when the last slow sync happened
  /// When each incarnation of a peer was first seen. The first entry is the baseline for counting restarts.
  std::map<NodeId, std::map<Incarnation, Instant>> incarnations_;
  std::deque<std::pair<Instant, std::uint64_t>> free_bytes_;  ///< samples of the last minutes, oldest first
  bool is_nearly_full_ = false;
  std::map<Resource, bool> was_nearly_full_;
};

}  // namespace quorate::health
