#pragma once
// Decides when a log without new entries still gets an empty segment, which only extends its window.
//
// Invariant: after a write to any service, each log gets a segment in its next round. So a time that is not yet
// restorable follows the cluster's last write. The logs of a backup share one object. Thread-safe.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>

namespace quorate::backup {

class UploadPace {
 public:
  static constexpr int kIdleIntervals = 30;

  /// `max_age` is the age at which a backup is overdue, or 0.
  UploadPace(std::chrono::milliseconds interval, std::chrono::milliseconds max_age)
      : idle_ms_(std::min<std::int64_t>(kIdleIntervals * interval.count(),
                                        max_age.count() == 0 ? INT64_MAX : max_age.count() / 4)) {}

  /// Counts the rounds of all logs that have found new entries.
  [[nodiscard]] std::uint64_t busy_rounds() const { return busy_rounds_; }
  void note_busy_round() { ++busy_rounds_; }

  /// `age_ms` is the age of the log's last segment, and `busy_rounds_then` the count before that segment's round.
  [[nodiscard]] bool is_due(std::int64_t age_ms, std::uint64_t busy_rounds_then) const {
    return busy_rounds_then != busy_rounds_ || age_ms < -idle_ms_ || age_ms >= idle_ms_;
  }

 private:
  const std::int64_t idle_ms_;
  std::atomic<std::uint64_t> busy_rounds_ = 0;
};

}  // namespace quorate::backup
