#pragma once
// Archives the log of one service for one backup, in rounds. Blocking. Owned by one thread.

#include <chrono>
#include <optional>

#include "backup/archiver.h"
#include "backup/upload_pace.h"

namespace quorate::backup {

struct LogState {
  Status last_round{};
  bool has_gap = false;  ///< the log cannot be continued, so no further round is needed
};

class LogJob {
 public:
  LogJob(Members& members, ObjectStore& store, const Part& part, LogPoint after, UploadPace& idle_uploads,
         std::chrono::milliseconds max_age)
      : archiver_(members, store, part), idle_uploads_(idle_uploads), max_age_(max_age) {
    archiver_.begin_log(after);
  }

  /// Returns the report for all members, unless the round has failed.
  [[nodiscard]] std::optional<Request> round(bool is_restorable) {
    state_.last_round = archiver_.save_log(&idle_uploads_);
    state_.has_gap = archiver_.has_gap();
    if (!state_.last_round) {
      return std::nullopt;
    }
    Request report = archiver_.report();
    report.time_ms = is_restorable ? report.time_ms : 0;
    report.max_age_ms = max_age_.count();
    return report;
  }

  /// Uploads even if the cluster is idle. A failure leaves a gap, which the upkeep finds.
  void last_round() {
    if (!state_.has_gap) {
      state_.last_round = archiver_.save_log();
    }
  }

  [[nodiscard]] const LogState& state() const { return state_; }

 private:
  Archiver archiver_;
  UploadPace& idle_uploads_;
  const std::chrono::milliseconds max_age_;
  LogState state_;
};

}  // namespace quorate::backup
