#include "backup/run/single_backup.h"

#include <algorithm>

#include "backup/run/backup.h"
#include "backup/run/upkeep.h"

namespace quorate::backup {
namespace {

/// Long enough for a daily backup to report again.
constexpr std::chrono::milliseconds kSingleReportTtl = std::chrono::hours(25);

class SingleBackup {
 public:
  SingleBackup(Environment& env, ObjectStore& store, const BackupSettings& settings) : cluster_(env, store, settings) {}

  Status run() {
    Result<std::string> id = take();
    const bool is_full = !id && id.error().code == ErrorCode::no_space;
    if (is_full && cluster_.settings.retention && !cluster_.timeline().empty()) {
      static_cast<void>(apply_retention({}));
    }
    if (has_deleted_) {
      id = take();
    }
    if (!id) {
      failures_[health::BackupTask::snapshot] = id.error();
      report();
      return fail(id.error().code,
                  id.error().text + ". No backup was created" + (has_deleted_ ? "" : ", and none was deleted"));
    }
    const Status pruned = cluster_.settings.retention ? apply_retention(*id) : Status();
    report();
    return pruned;
  }

 private:
  Result<std::string> take() {
    const Result<Catalog> catalog = Catalog::read(cluster_.store);
    const Status reached = cluster_.refresh(catalog ? cluster_.settings.wait : Duration());  // also for the report
    QUORATE_TRY(catalog);
    QUORATE_TRY(reached);
    Backup backup(cluster_);
    QUORATE_TRY(backup.take(*catalog, nullptr));
    return backup.id();
  }

  Status apply_retention(const std::string& taken) {
    failures_.clear();
    const Result<Catalog> catalog = Catalog::read(cluster_.store);
    if (!catalog) {
      failures_[health::BackupTask::retention] = catalog.error();
      return std::unexpected(catalog.error());
    }
    const std::int64_t confirmed_ms =
        taken.empty() ? first_expiry_ms(*catalog) : confirmed_time_ms(*catalog, own_retention(cluster_, taken));
    const Upkeep upkeep = do_upkeep(cluster_, *catalog, taken, confirmed_ms);
    has_deleted_ = !upkeep.pruned.deleted.empty();
    for (const auto& [backup, reason] : upkeep.pruned.kept) {
      if (reason != KeepReason::out_of_scope) {
        cluster_.env.print("keeping backup " + backup + ": " + std::string(reason_text(reason)));
      }
    }
    note(health::BackupTask::retention, upkeep.retention);
    note(health::BackupTask::window, upkeep.window);
    return upkeep.pruned.status;
  }

  /// A full repository gets no new backup, so it cannot confirm the clocks. They are believed only up to the first time
  /// at which a backup expires. A schedule then deletes no faster than it would with the right time.
  std::int64_t first_expiry_ms(const Catalog& catalog) {
    const Retention keep = own_retention(cluster_, {});
    for (const Window& window : catalog.windows) {
      const Present then{window.part.time_ms + keep.period_ms, cluster_.time_ms()};
      if (keep.period_ms == 0 || then.earliest_ms >= then.latest_ms) {
        break;
      }
      if (plan_retention(catalog, keep, then).expired.empty()) {
        continue;
      }
      Catalog trial = catalog;  // damage may change the plan
      if (!prune(cluster_.store, trial, keep, then, /*is_dry_run=*/true).deleted.empty()) {
        return std::max(then.earliest_ms, confirmed_time_ms(catalog, keep));
      }
    }
    return cluster_.time_ms();
  }

  void note(health::BackupTask task, const Status& status) {
    if (!status) {
      failures_[task] = status.error();
      cluster_.env.warn("warning: " + status.error().text);
    }
  }

  /// A person who takes a backup by hand sees its error, and needs no alert.
  void report() {
    const BackupSettings& settings = cluster_.settings;
    if (const bool is_scheduled = settings.retention || settings.max_age.count() != 0; is_scheduled) {
      cluster_.report(failures_, std::max(kSingleReportTtl, settings.max_age));
    }
  }

  SourceCluster cluster_;
  Failures failures_;
  bool has_deleted_ = false;
};

}  // namespace

Status take_single_backup(Environment& env, ObjectStore& store, const BackupSettings& settings) {
  return SingleBackup(env, store, settings).run();
}

}  // namespace quorate::backup
