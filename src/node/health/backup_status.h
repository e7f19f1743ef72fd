#pragma once
// The reports of backup commands to this member about one service, and the findings that follow from them.
//
// Invariant: its size is bounded, whatever the commands send. Value type. Times are Unix times by the majority's
// clocks.

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/health/finding.h"

namespace quorate::health {

/// The values are sent to members.
enum class BackupTask : std::uint8_t {
  snapshot,
  log,
  retention,
  window,  ///< keeping all of the retention period restorable
};
inline constexpr std::array kBackupTasks{BackupTask::snapshot, BackupTask::log, BackupTask::retention,
                                         BackupTask::window};
[[nodiscard]] std::string_view task_name(BackupTask task);

struct BackupFailure {
  static constexpr std::size_t kMaxReasonBytes = 600;

  BackupTask task{};
  std::string reason{};

  friend bool operator==(const BackupFailure&, const BackupFailure&) = default;
};

class BackupStatus {
 public:
  static constexpr std::size_t kMaxReporters = 8;

  /// A limit of 0 keeps the earlier one.
  void on_restorable(std::int64_t time_ms, std::int64_t limit_ms, std::int64_t now_ms);
  /// Replaces the failures of this reporter. They expire, because it may never run again.
  void on_failures(const std::string& reporter, std::vector<BackupFailure> failures, std::int64_t ttl_ms,
                   std::int64_t now_ms);

  /// 0: unknown.
  [[nodiscard]] std::int64_t restorable_ms() const { return restorable_ms_; }
  /// An older backup is overdue. 0: no limit was given.
  [[nodiscard]] std::int64_t max_age_ms() const { return max_age_ms_; }
  [[nodiscard]] std::int64_t age_ms(std::int64_t now_ms) const;
  [[nodiscard]] bool is_overdue(std::int64_t now_ms) const { return max_age_ms_ > 0 && age_ms(now_ms) > max_age_ms_; }
  /// Null if the task does not fail.
  [[nodiscard]] const BackupFailure* failure_of(BackupTask task, std::int64_t now_ms) const;
  [[nodiscard]] std::vector<Finding> failure_findings(std::int64_t now_ms) const;

 private:
  struct Report {
    std::vector<BackupFailure> failures;
    std::int64_t arrived_ms = 0;
    std::int64_t ttl_ms = 0;
  };

  std::int64_t restorable_ms_ = 0;
  std::int64_t max_age_ms_ = 0;
  std::map<std::string, Report> reports_;  ///< by reporter
};

}  // namespace quorate::health
