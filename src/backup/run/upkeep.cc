#include "backup/run/upkeep.h"

#include <algorithm>
#include <cstdlib>
#include <ranges>

#include "backup/audit.h"
#include "base/assert.h"
#include "base/utc_text.h"

namespace quorate::backup {
namespace {

/// Bounds the requests and the memory of one upkeep. `list` and `verify` check older logs too.
constexpr std::size_t kMaxAuditedBackups = 72;
constexpr std::int64_t kMaxClockDifferenceMs = 3'600'000;

Status compare_clocks(std::int64_t local_ms, std::int64_t cluster_ms) {
  if (std::abs(local_ms - cluster_ms) <= kMaxClockDifferenceMs) {
    return {};
  }
  return fail(ErrorCode::invalid, "the local clock says " + utc_text(local_ms) + ", but the cluster's says " +
                                      utc_text(cluster_ms) + ". Backups expire by the earlier one");
}

/// The time of the oldest part among the `count` newest backups.
std::int64_t begin_of_newest(const Catalog& catalog, std::size_t count) {
  std::set<std::string> backups;
  std::int64_t begin_ms = 0;
  for (const Window& window : std::views::reverse(catalog.windows)) {
    backups.insert(window.part.backup);
    if (backups.size() > count) {
      break;
    }
    begin_ms = window.part.time_ms;
  }
  return begin_ms;
}

/// The spans that the newest part of a service promises, but for which the oldest one is too young.
std::vector<std::string> find_lost_beginnings(const Catalog& own, std::int64_t since_ms) {
  std::map<std::string, std::vector<const Part*>> series;
  for (const Window& window : own.windows) {
    series[window.part.service].push_back(&window.part);
  }
  std::vector<std::string> gaps;
  for (const auto& [service, parts] : series) {
    const std::int64_t promised_ms = parts.back()->promised_from_ms;
    if (promised_ms != 0 && std::max(promised_ms, since_ms) < parts.front()->time_ms) {
      gaps.push_back(gap_text(service, promised_ms, parts.front()->time_ms,
                              "its backups were removed too early, perhaps by a lifecycle rule"));
    }
  }
  return gaps;
}

void list_recent_logs(ObjectStore& store, Catalog& own, std::int64_t since_ms, Present now) {
  for (Window& window : own.windows) {
    if (window.part.time_ms < since_ms) {
      continue;
    }
    if (const Status listed = window.list_log(store); !listed) {
      window.damage = listed.error();
    }
    window.end_ms = window.part.time_ms;
    for (const Segment& segment : std::exchange(window.segments, {})) {
      if (now.is_future(segment.time_ms)) {  // it would hide all gaps until then
        break;
      }
      window.end_ms = std::max(window.end_ms, segment.time_ms);
    }
  }
}

/// Leaves out the intact windows that end before `begin_ms`, the start of a backup. That backup saves its services one
/// after another. So after such a window, the time until a service's own snapshot would look like a gap.
Catalog without_windows_before(Catalog catalog, std::int64_t begin_ms) {
  std::erase_if(catalog.windows, [begin_ms](const Window& one) { return one.is_whole() && one.end_ms < begin_ms; });
  return catalog;
}

/// `own` has only this command's backups.
Status audit_window(SourceCluster& cluster, Catalog& own) {
  const BackupSettings& settings = cluster.settings;
  const std::int64_t audited_ms = begin_of_newest(own, kMaxAuditedBackups);
  list_recent_logs(cluster.store, own, audited_ms, {cluster.time_ms()});
  std::int64_t first_backup_ms = audited_ms;
  std::int64_t since_ms = 0;
  std::vector<std::string> gaps;
  if (!settings.retention) {
    check_snapshots(cluster.store, own, audited_ms);
  } else if (settings.period_ms() != 0) {
    since_ms = cluster.time_ms() - settings.period_ms();
    gaps = find_lost_beginnings(own, since_ms);
  } else {  // older backups are kept only as parents
    first_backup_ms = std::max(audited_ms, begin_of_newest(own, settings.retention->count));
  }
  const Catalog recent = without_windows_before(own, first_backup_ms);
  std::ranges::move(find_gaps(recent, std::max(since_ms, first_backup_ms)), std::back_inserter(gaps));
  for (const auto& [backup, error] : own.damaged) {
    gaps.push_back(error.text + "; repair it, or run `quorate backup prune --backup " + backup + "`");
  }
  if (gaps.empty()) {
    return {};
  }
  const std::string more = gaps.size() == 1 ? "" : " (and " + std::to_string(gaps.size() - 1) + " more)";
  return fail(ErrorCode::not_found, gaps.back() + more);
}

}  // namespace

Retention own_retention(const SourceCluster& cluster, const std::string& current) {
  Retention keep = cluster.settings.retention.value_or(Retention());
  keep.timeline = cluster.timeline();
  keep.is_continuous = cluster.settings.is_continuous;
  keep.current = current;
  return keep;
}

Upkeep do_upkeep(SourceCluster& cluster, Catalog catalog, const std::string& current, std::int64_t third_clock_ms) {
  QUORATE_ASSERT(!cluster.timeline().empty(), "retention would apply to the backups of other clusters");
  const Retention keep = own_retention(cluster, current);
  const std::int64_t local_ms = cluster.env.wall_ms();
  const Present now{std::min({cluster.time_ms(), local_ms, third_clock_ms}), cluster.time_ms()};
  Upkeep upkeep;
  if (cluster.settings.retention) {
    upkeep.pruned = prune(cluster.store, catalog, keep, now);
  }
  for (const std::string& backup : upkeep.pruned.deleted) {
    cluster.env.print("deleted backup " + backup);
  }
  upkeep.retention = upkeep.pruned.status;
  if (upkeep.retention && keep.period_ms != 0) {
    upkeep.retention = compare_clocks(local_ms, now.latest_ms);
  }
  std::erase_if(catalog.windows,
                [&](const Window& one) { return !keep.applies_to(one.part) || now.is_future(one.part.time_ms); });
  upkeep.window = audit_window(cluster, catalog);
  upkeep.is_current_damaged = std::ranges::any_of(
      catalog.windows, [&](const Window& one) { return one.part.backup == current && !one.is_whole(); });
  return upkeep;
}

}  // namespace quorate::backup
