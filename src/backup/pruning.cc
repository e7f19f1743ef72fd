#include "backup/pruning.h"

#include <algorithm>
#include <set>

#include "backup/audit.h"

namespace quorate::backup {
namespace {

constexpr std::int64_t kAbandonedAfterMs = 24 * 3'600'000;

class Pruner {
 public:
  Pruner(ObjectStore& store, Catalog& catalog, bool is_dry_run)
      : store_(store), catalog_(catalog), is_dry_run_(is_dry_run) {}

  Pruned run(const Retention& keep, Present now) {
    note(catalog_.check_access());
    check_snapshots(store_, catalog_);
    if (keep.period_ms != 0) {
      list_logs_of(plan_retention(catalog_, keep, now).expired);
    }
    RetentionPlan plan;
    do {
      plan = plan_retention(catalog_, keep, now);
    } while (!confirm(plan));
    remove_expired(plan.expired);
    note(remove_abandoned(now.earliest_ms));
    std::erase_if(catalog_.windows, [&](const Window& one) { return plan.expired.contains(one.part.backup); });
    for (const Window& window : catalog_.windows) {
      if (const bool is_unreadable = window.damage && !is_damage(*window.damage); is_unreadable) {
        note(std::unexpected(*window.damage));
      }
    }
    result_.kept = std::move(plan.kept);
    return std::move(result_);
  }

 private:
  void note(const Status& status) {
    if (result_.status) {
      result_.status = status;
    }
  }

  void list_logs_of(const std::set<std::string>& backups) {
    for (Window& window : catalog_.windows) {
      if (!backups.contains(window.part.backup)) {
        continue;
      }
      if (const Status listed = window.list_log(store_); !listed) {
        window.damage = listed.error();
        window.end_ms = INT64_MAX;  // it may reach into the period
      }
    }
  }

  /// Reads back the snapshots on which the plan relies. False if one of them turns out to be damaged.
  bool confirm(const RetentionPlan& plan) {
    for (const std::size_t index : plan.counted) {
      Window& window = catalog_.windows[index];
      const bool is_read_again = plan.newest.contains(index) && !plan.expired.empty();
      const bool needs_read = is_read_again || !window.was_read_back;
      if (needs_read && read_.insert(index).second && !is_intact(window)) {
        return false;
      }
    }
    return true;
  }

  bool is_intact(Window& window) {
    const Status intact = read_back(store_, window.part);
    if (!intact) {
      window.damage = intact.error();
    }
    if (!is_dry_run_) {  // the marker only saves work, and the repository may be full
      static_cast<void>(record_read_back(store_, window.part, intact.has_value()));
    }
    return intact.has_value();
  }

  void remove_expired(std::set<std::string> expired) {
    for (const Window& window : catalog_.windows) {
      const Part& part = window.part;
      const bool is_expired_child = !part.parent.empty() && expired.erase(part.backup) != 0;
      if (is_expired_child && !remove(part.backup)) {
        expired.erase(part.parent);
      }
    }
    for (const std::string& backup : expired) {
      remove(backup);
    }
  }

  Status remove_abandoned(std::int64_t now_ms) {
    std::set<std::string> backups;
    for (const char* folder : {"data", "log"}) {
      const Result<std::vector<std::string>> names = store_.list(folder);
      QUORATE_TRY(names);
      backups.insert(names->begin(), names->end());
    }
    const Result<std::vector<std::string>> complete = store_.list("manifests");
    QUORATE_TRY(complete);
    for (const std::string& backup : *complete) {
      backups.erase(backup);
    }
    for (const std::string& backup : backups) {
      if (is_backup_id(backup) && backup < backup_id(now_ms - kAbandonedAfterMs, 0)) {
        remove(backup);
      }
    }
    return {};
  }

  bool remove(const std::string& backup) {
    const Status removed = is_dry_run_ ? Status() : remove_backup(store_, backup);
    note(removed);
    if (removed) {
      result_.deleted.push_back(backup);
    }
    return removed.has_value();
  }

  ObjectStore& store_;
  Catalog& catalog_;
  const bool is_dry_run_;
  std::set<std::size_t> read_;  ///< the windows that this run has read back
  Pruned result_;
};

}  // namespace

Pruned prune(ObjectStore& store, Catalog& catalog, const Retention& keep, Present now, bool is_dry_run) {
  return Pruner(store, catalog, is_dry_run).run(keep, now);
}

Status check_removable(const Catalog& catalog, const std::string& backup) {
  bool exists = catalog.damaged.contains(backup);
  for (const Window& window : catalog.windows) {
    exists = exists || window.part.backup == backup;
    if (window.part.parent == backup) {
      return fail(ErrorCode::invalid, "the incremental backup " + window.part.backup + " needs " + backup,
                  "delete it first");
    }
  }
  return exists ? Status() : fail(ErrorCode::not_found, "there is no backup " + backup);
}

}  // namespace quorate::backup
