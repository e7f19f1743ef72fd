#include "node/health/backup_status.h"

#include <algorithm>
#include <utility>

namespace quorate::health {
namespace {

struct BackupTaskTexts {
  const char* name;
  const char* headline;
  const char* impact;
  const char* resolved;
};

constexpr std::array<BackupTaskTexts, kBackupTasks.size()> kBackupTaskTexts{{
    {"snapshot", "the backup's snapshots fail", "a restore needs more and more log, or lacks recent writes",
     "the backup's snapshots no longer fail"},
    {"log", "the backup cannot archive the log", "recent writes may be in no backup",
     "archiving the log no longer fails"},
    {"retention", "the backup's retention fails", "the repository may fill up",
     "the backup's retention no longer fails"},
    {"window", "the backups have a gap", "some of the retention period cannot be restored",
     "the backups no longer have a known gap"},
}};

}  // namespace

std::string_view task_name(BackupTask task) { return kBackupTaskTexts[std::to_underlying(task)].name; }

void BackupStatus::on_restorable(std::int64_t time_ms, std::int64_t limit_ms, std::int64_t now_ms) {
  const bool is_in_future = restorable_ms_ > now_ms;
  restorable_ms_ = is_in_future ? time_ms : std::max(restorable_ms_, time_ms);
  if (limit_ms > 0) {
    max_age_ms_ = limit_ms;
  }
}

void BackupStatus::on_failures(const std::string& reporter, std::vector<BackupFailure> failures, std::int64_t ttl_ms,
                               std::int64_t now_ms) {
  reports_.erase(reporter);
  for (auto& [other, report] : reports_) {  // a clock that was ahead must not delay the expiry
    report.arrived_ms = std::min(report.arrived_ms, now_ms);
  }
  if (failures.empty()) {
    return;
  }
  if (reports_.size() == kMaxReporters) {
    reports_.erase(std::ranges::min_element(reports_, {}, [](const auto& one) { return one.second.arrived_ms; }));
  }
  failures.resize(std::min(failures.size(), kBackupTasks.size()));
  for (BackupFailure& failure : failures) {  // the text reaches logs and terminals
    failure.reason.resize(std::min(failure.reason.size(), BackupFailure::kMaxReasonBytes));
    std::ranges::replace_if(failure.reason, [](char c) { return c < ' ' || c > '~'; }, '?');
  }
  reports_[reporter] = {std::move(failures), now_ms, ttl_ms};
}

std::int64_t BackupStatus::age_ms(std::int64_t now_ms) const {
  return std::max(now_ms, restorable_ms_) - restorable_ms_;
}

const BackupFailure* BackupStatus::failure_of(BackupTask task, std::int64_t now_ms) const {
  for (const auto& [reporter, report] : reports_) {
    const auto found = std::ranges::find(report.failures, task, &BackupFailure::task);
    if (found != report.failures.end() && now_ms - report.arrived_ms < report.ttl_ms) {
      return &*found;
    }
  }
  return nullptr;
}

std::vector<Finding> BackupStatus::failure_findings(std::int64_t now_ms) const {
  std::vector<Finding> findings;
  for (const BackupTask task : kBackupTasks) {
    if (const BackupFailure* const failure = failure_of(task, now_ms)) {
      const BackupTaskTexts& texts = kBackupTaskTexts[std::to_underlying(task)];
      findings.push_back({.kind = std::string(kBackupFailureFinding),
                          .headline = texts.headline + (": " + failure->reason),
                          .impact = texts.impact,
                          .advice = "read the output of `quorate backup`; see docs/operating/backups.md#monitoring",
                          .resolved_message = texts.resolved,
                          .is_server_advice = true});
    }
  }
  return findings;
}

}  // namespace quorate::health
