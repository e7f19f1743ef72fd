#include "backup/past_state.h"

#include <map>
#include <set>

#include "base/utc_text.h"

namespace quorate::backup_cli {
namespace {

Status choose_timeline(archive::Catalog& catalog, const Target& target) {
  std::map<std::string, std::int64_t> ends;
  std::set<std::string> fitting;
  for (const archive::Window& window : catalog.windows) {
    ends[window.part.timeline] = std::max(ends[window.part.timeline], window.end_ms);
    if (target.backup.empty() ? target.time_ms && window.covers(*target.time_ms)
                              : window.part.backup == target.backup) {
      fitting.insert(window.part.timeline);
    }
  }
  if (fitting.size() == 1) {
    std::erase_if(catalog.windows, [&](const archive::Window& one) { return !fitting.contains(one.part.timeline); });
  } else if (ends.size() > 1) {
    return fail(ErrorCode::invalid,
                "the repository has backups of several clusters. Add " + join(ends, " or ", [](const auto& one) {
                  return "--timeline " + one.first + " (until " + utc_text(one.second) + ")";
                }));
  }
  return {};
}

}  // namespace

Result<archive::Catalog> select_backups(archive::ObjectStore& store, const Options& options,
                                        const std::string& timeline, const std::string& backup) {
  Result<archive::Catalog> catalog = archive::Catalog::read(store);
  QUORATE_TRY(catalog);
  std::erase_if(catalog->windows, [&](const archive::Window& one) {
    return (!timeline.empty() && one.part.timeline != timeline) || (!backup.empty() && one.part.backup != backup) ||
           (!options.services.empty() && std::ranges::count(options.services, one.part.service) == 0);
  });
  std::erase_if(catalog->damaged, [&](const auto& one) { return !backup.empty() && one.first != backup; });
  if (catalog->windows.empty()) {
    const std::string which = (backup.empty() ? "" : " " + backup) +
                              (options.services.empty() ? "" : " of " + join(options.services, " or ")) +
                              (timeline.empty() ? "" : " in the timeline " + timeline + " (see --timeline)");
    return fail(ErrorCode::not_found, (catalog->damaged.empty() ? "" : catalog->damaged.rbegin()->second.text + "; ") +
                                          "'" + options.repository + "' has no backup" + which);
  }
  return catalog;
}

Result<archive::Catalog> select_timeline(archive::ObjectStore& store, const Options& options,
                                         const std::string& timeline) {
  const Target& target = options.target;
  Result<archive::Catalog> catalog = select_backups(store, options, timeline);
  QUORATE_TRY(catalog);
  for (const auto& [backup, error] : catalog->damaged) {
    std::fprintf(stderr, "warning: the services in backup %s are not considered: %s\n", backup.c_str(),
                 error.text.c_str());
  }
  std::int64_t since_ms = target.time_ms.value_or(target.needs_log() && target.backup.empty() ? 0 : INT64_MAX);
  for (const archive::Window& window : catalog->windows) {
    since_ms = window.part.backup == target.backup ? std::min(since_ms, window.part.time_ms) : since_ms;
  }
  QUORATE_TRY(catalog->list_logs(store, since_ms));
  QUORATE_TRY(choose_timeline(*catalog, target));
  return catalog;
}

Result<archive::RestorePoint> find_point(archive::ObjectStore& store, const archive::Catalog& catalog,
                                         const std::string& service, const Target& target) {
  const auto search = [&](const archive::Catalog& among) {
    const std::optional<std::int64_t> version = target.revision ? target.revision : target.zxid;
    return version          ? archive::point_at_version(among, service, *version)
           : target.time_ms ? archive::point_at_time(store, among, service, *target.time_ms)
                            : archive::latest_point(among, service);
  };
  if (target.backup.empty()) {
    return search(catalog);
  }
  const archive::Window* const window = catalog.find(target.backup, service);
  if (window == nullptr) {
    const auto damaged = catalog.damaged.find(target.backup);
    return fail(ErrorCode::not_found,
                (damaged != catalog.damaged.end() ? damaged->second.text
                                                  : "there is no backup " + target.backup + " of " + service) +
                    archive::nearest_point(catalog, now_ms()));
  }
  Result<archive::RestorePoint> point =
      target.needs_log() ? search({.windows = {*window}}) : archive::RestorePoint::start_of(*window);
  QUORATE_TRY(point);
  point->window = window;
  return point;
}

std::unexpected<Error> with_advice(Error error, const archive::Catalog& catalog, const archive::RestorePoint& point,
                                   LogIndex intact) {
  if (archive::is_damage(error)) {
    error.text += archive::nearest_point(archive::without_damage(catalog, point.window->part, intact), point.time_ms);
  }
  return std::unexpected(std::move(error));
}

Status PastState::go_to(const archive::Catalog& catalog, const archive::RestorePoint& point) {
  const archive::Part& part = point.window->part;
  Status done = replay.position().index.is_none() ? replay.load(part) : Status();
  done = done ? replay.run(*point.window, point.index, point.version) : done;
  if (!done) {
    return with_advice(done.error(), catalog, point, replay.position().index);
  }
  if (point.version && state->version() != *point.version) {
    return fail(ErrorCode::not_found, "no backup has " + version_text(part.service, *point.version) +
                                          ". The nearest restorable point is " +
                                          version_text(part.service, state->version()));
  }
  return {};
}

}  // namespace quorate::backup_cli
