#include "backup/run/runner.h"

#include <algorithm>

#include "backup/run/upkeep.h"

namespace quorate::backup {
namespace {

using health::BackupTask;

/// For following the membership, and for repeating the report to members that have restarted.
constexpr Duration kContactInterval = std::chrono::seconds(10);
constexpr int kIntervalsPerPresenceCheck = 60;
constexpr Duration kMaxPresenceCheckInterval = std::chrono::minutes(1);
/// A little more than the default interval of snapshots, each of which is followed by an upkeep anyway.
constexpr Duration kUpkeepInterval = std::chrono::minutes(70);
constexpr Duration kShortestPause = std::chrono::milliseconds(250);
constexpr Duration kLongestPauseAfterError = std::chrono::minutes(1);
constexpr Duration kLongestPause = std::chrono::minutes(15);
/// A refusal may be brief, for example while an operator changes roles.
constexpr Duration kRefusalTimeout = std::chrono::seconds(10);
/// No report is sent while a snapshot is copied.
constexpr auto kReportTtl = std::chrono::hours(1);

/// True if the process needs other flags or secrets.
bool needs_restart(const Error& error) { return error.code == ErrorCode::invalid || error.lacks_rights(); }

bool lacks_space(const Failures& failures) {
  return std::ranges::any_of(failures, [](const auto& one) { return one.second.code == ErrorCode::no_space; });
}

}  // namespace

void Runner::Backoff::extend(Instant now, Duration longest) {
  pause = std::min(pause * 3 / 2 + kShortestPause, longest);
  until = now + pause;
}

Status Runner::step() {
  if (env_.now() >= next_contact_) {
    contact_members();
  }
  if (current_ != nullptr && env_.now() >= next_presence_check_) {
    check_presence();
  }
  if (is_backup_due()) {
    renew_backup();
  }
  if (current_ != nullptr) {
    note(BackupTask::log, log_status());
  }
  if (is_upkeep_due()) {
    if (current_ != nullptr && lacks_space(failures_)) {
      make_room();
    } else {
      keep_up();
    }
  }
  if (env_.is_interrupted()) {
    return {};
  }
  if (env_.now() >= next_report_) {
    cluster_.report(failures_, kReportTtl);
    next_report_ = env_.now() + kContactInterval;
  }
  return reason_to_exit();
}

void Runner::contact_members() {
  contact_ = cluster_.refresh(Duration());
  access_ = cluster_.check_access();
  if (access_.has_accepting_member) {
    known_refusals_ = access_.refusals.size();
  }
  next_contact_ = env_.now() + kContactInterval;
}

/// No refusal is new, so the secrets have not changed. An exit would only stop the logs of the other services.
bool Runner::awaits_accepting_member() const {
  const bool has_only_known_refusals = !access_.refusals.empty() && access_.refusals.size() <= known_refusals_;
  return has_only_known_refusals && access_.has_absent_member && !access_.has_accepting_member;
}

/// A member that refuses keeps no log for the backup, and cannot take over from another.
Status Runner::log_status() const {
  QUORATE_TRY(intact_);
  const LogState state = current_->log_state();
  return state.last_round ? access_.status() : state.last_round;
}

void Runner::check_presence() {
  const Result<std::string> manifest = cluster_.store.get("manifests/" + current_->id());
  if (!manifest && is_damage(manifest.error())) {
    intact_ = std::unexpected(manifest.error());
    current_->stop_logs();
  } else if (intact_) {
    intact_ = current_->check_log_marker();
  }
  next_presence_check_ =
      env_.now() + std::min<Duration>(kIntervalsPerPresenceCheck * settings_.interval, kMaxPresenceCheckInterval);
}

bool Runner::can_continue() const {
  if (current_ == nullptr || !intact_) {
    return false;
  }
  return !current_->log_state().has_gap && !current_->has_clock_jumped();
}

bool Runner::is_backup_due() const {
  if (env_.now() < backup_backoff_.until) {
    return false;
  }
  return !can_continue() || current_->age() >= settings_.snapshot_interval || failures_.contains(BackupTask::snapshot);
}

void Runner::renew_backup() {
  const bool is_regular = can_continue();
  const Status replaced = replace_current();
  note(BackupTask::snapshot, replaced);
  if (!replaced) {
    backup_backoff_.extend(env_.now(), std::min<Duration>(settings_.snapshot_interval, kLongestPauseAfterError));
    return;
  }
  intact_ = current_->check_log_marker();
  next_upkeep_ = env_.now();
  if (is_regular) {
    backup_backoff_ = {};
  } else {  // a bucket that is slower than the writes causes one gap after another, but must not cause as many
            // snapshots
    backup_backoff_.extend(env_.now(), std::min<Duration>(settings_.snapshot_interval, kLongestPause));
  }
}

Status Runner::replace_current() {
  const Result<Catalog> catalog = Catalog::read(cluster_.store);
  QUORATE_TRY(catalog);
  contact_ = cluster_.refresh(Duration());
  QUORATE_TRY(contact_);
  if (current_ == nullptr) {
    if (auto last = std::make_unique<Backup>(cluster_); last->resume(*catalog)) {
      current_ = std::move(last);
      return {};
    }
  }
  auto next = std::make_unique<Backup>(cluster_);
  QUORATE_TRY(next->take(*catalog, current_.get()));
  if (current_ != nullptr) {  // the logs must overlap: see point_at_time()
    env_.sleep(std::chrono::milliseconds(kClockSkewMs));
  }
  current_ = std::move(next);
  return {};
}

bool Runner::is_upkeep_due() const {
  // While the cluster is gone, its backups are needed most, so they do not expire.
  if (!contact_ || env_.is_interrupted()) {
    return false;
  }
  const bool is_urgent = lacks_space(failures_) || failures_.contains(BackupTask::retention);
  return env_.now() >= next_upkeep_ || (is_urgent && env_.now() >= upkeep_backoff_.until);
}

/// A new backup gets the freed space first. Otherwise the current log would grow until it alone fills the repository,
/// and the only backup never expires.
void Runner::make_room() {
  current_->set_logs_paused(true);
  if (keep_up()) {
    renew_backup();
  }
  current_->set_logs_paused(false);
}

bool Runner::keep_up() {
  bool has_deleted = false;
  if (Result<Catalog> catalog = Catalog::read(cluster_.store)) {
    const Upkeep upkeep = do_upkeep(cluster_, std::move(*catalog), current_ == nullptr ? "" : current_->id(),
                                    steady_time_.read(cluster_.time_ms(), env_.now()));
    has_deleted = !upkeep.pruned.deleted.empty();
    note(BackupTask::retention, upkeep.retention);
    note(BackupTask::window, upkeep.window);
    if (upkeep.is_current_damaged) {
      intact_ = fail(ErrorCode::corrupt, "backup " + current_->id() + " is damaged");
    }
  } else {
    note(BackupTask::retention, std::unexpected(catalog.error()));
  }
  next_upkeep_ = env_.now() + kUpkeepInterval;
  if (lacks_space(failures_)) {
    upkeep_backoff_.extend(env_.now(), std::min<Duration>(settings_.snapshot_interval, kLongestPauseAfterError));
  } else if (failures_.contains(BackupTask::retention)) {
    upkeep_backoff_.extend(env_.now(), kLongestPause);
  } else {
    upkeep_backoff_ = {};
  }
  return has_deleted;
}

void Runner::note(BackupTask task, const Status& status) {
  const auto before = failures_.find(task);
  const bool was_failing = before != failures_.end();
  const bool has_changed = status ? was_failing : !was_failing || before->second.code != status.error().code;
  if (has_changed && !env_.is_interrupted()) {
    env_.warn(std::string(health::task_name(task)) + ": " + (status ? "no longer fails" : status.error().text));
    next_report_ = env_.now();
  }
  if (status) {
    failures_.erase(task);
  } else {
    failures_[task] = status.error();
  }
}

/// Retention does not count, because a bucket may forbid deletions. Nor is a working log given up for a snapshot.
Status Runner::find_refusal() const {
  if (!contact_ && contact_.error().lacks_rights()) {
    return contact_;
  }
  if (current_->is_archiving()) {
    return {};
  }
  for (const BackupTask task : {BackupTask::log, BackupTask::snapshot}) {
    if (const auto failure = failures_.find(task); failure != failures_.end() && needs_restart(failure->second)) {
      return std::unexpected(failure->second);
    }
  }
  return {};
}

Status Runner::reason_to_exit() {
  if (current_ == nullptr) {  // the members may know nothing of a backup that has never worked
    const Error& error = failures_.at(BackupTask::snapshot);
    const bool gives_up = needs_restart(error) || env_.now() - started_ > settings_.wait;
    return gives_up ? std::unexpected(error) : Status();
  }
  const Status accepted = find_refusal();
  if (accepted || awaits_accepting_member()) {
    refused_since_.reset();
    return {};
  }
  if (!refused_since_) {
    refused_since_ = next_contact_ = env_.now();
    return {};
  }
  if (env_.now() - *refused_since_ < std::min<Duration>(settings_.wait, kRefusalTimeout)) {
    return {};
  }
  return fail(accepted.error().code, accepted.error().text + ". Exiting, so that a restart reads the secrets again");
}

}  // namespace quorate::backup
