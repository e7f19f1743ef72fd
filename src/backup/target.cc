#include "backup/target.h"

#include <algorithm>
#include <map>

#include "base/text.h"
#include "base/utc_text.h"

namespace quorate::backup {
namespace {

Result<RestorePoint> search_target(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                   const Target& target) {
  if (const std::optional<std::int64_t> version = target.revision ? target.revision : target.zxid) {
    return point_at_version(catalog, service, *version);
  }
  if (target.time_ms) {
    return point_at_time(store, catalog, service, *target.time_ms);
  }
  return latest_point(catalog, service);
}

}  // namespace

Result<std::string> choose_timeline(const Catalog& all, const Target& target) {
  std::map<std::string, std::vector<std::int64_t>> times;
  for (const Window& window : all.windows) {
    if (window.part.backup == target.backup) {
      return window.part.timeline;
    }
    times[window.part.timeline].push_back(window.part.time_ms);
  }
  if (times.size() > 1) {
    const auto flag_of = [](const auto& one) {
      return "--timeline " + one.first + " (snapshots from " + utc_text(one.second.front()) + " to " +
             utc_text(one.second.back()) + ")";
    };
    return fail(ErrorCode::invalid,
                "the repository has backups of several clusters. Add " + join(times, " or ", flag_of));
  }
  return times.empty() ? "" : times.begin()->first;
}

std::int64_t logs_needed_since_ms(const Catalog& catalog, const Target& target) {
  const bool may_be_anywhere = target.needs_log() && target.backup.empty();
  std::int64_t since_ms = target.time_ms.value_or(may_be_anywhere ? 0 : INT64_MAX);
  for (const Window& window : catalog.windows) {
    if (window.part.backup == target.backup) {
      since_ms = std::min(since_ms, window.part.time_ms);
    }
  }
  return since_ms;
}

Result<RestorePoint> find_point(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                const Target& target) {
  if (target.backup.empty()) {
    return search_target(store, catalog, service, target);
  }
  const Window* const window = catalog.find(target.backup, service);
  if (window == nullptr) {
    const auto damaged = catalog.damaged.find(target.backup);
    const std::string reason = damaged != catalog.damaged.end()
                                   ? damaged->second.text
                                   : "there is no backup " + target.backup + " of " + service;
    return fail(ErrorCode::not_found, reason + nearest_point(catalog, INT64_MAX));
  }
  if (!target.needs_log()) {
    return RestorePoint::start_of(*window);
  }
  Result<RestorePoint> point = search_target(store, {.windows = {*window}}, service, target);
  QUORATE_TRY(point);
  point->window = window;
  return point;
}

Result<RestorePoint> find_point_beside(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                       const Target& target, const Target& reached) {
  const Window* const beside = catalog.find(reached.backup, service);
  if (beside != nullptr && beside->covers(*reached.time_ms)) {
    return find_point(store, catalog, service, reached);
  }
  Result<RestorePoint> exact = find_point(store, catalog, service, {target.backup, reached.time_ms});
  const bool lacks_time = !exact && exact.error().code == ErrorCode::not_found;
  const bool has_substitute = beside != nullptr && !beside->is_broken();
  if (!lacks_time || !has_substitute) {
    return exact;
  }
  return *reached.time_ms < beside->part.time_ms ? RestorePoint::start_of(*beside) : RestorePoint::end_of(*beside);
}

int bumps_needed(const Catalog& all, const std::string& timeline, std::string_view service, std::int64_t step) {
  std::int64_t lowest = INT64_MAX;
  std::int64_t highest = 0;
  for (const Window& window : all.windows) {
    if (window.part.service != service) {
      continue;
    }
    highest = std::max(highest, window.part.version);
    if (window.part.timeline == timeline) {
      lowest = std::min(lowest, window.part.version);
    }
  }
  const std::int64_t distance = std::clamp<std::int64_t>(highest - lowest, 0, kMaxBumps * step);
  return static_cast<int>((distance + step / 2) / step) + 1;
}

}  // namespace quorate::backup
