#include "backup/restore/past_state.h"

#include <algorithm>

#include "backup/audit.h"
#include "base/text.h"

namespace quorate::backup {
namespace {

Result<Catalog> filter_backups(Result<Catalog> catalog, const Selection& wanted, const std::string& timeline,
                               const std::string& backup) {
  QUORATE_TRY(catalog);
  std::erase_if(catalog->windows, [&](const Window& one) {
    const bool matches_timeline = timeline.empty() || one.part.timeline == timeline;
    const bool matches_backup = backup.empty() || one.part.backup == backup;
    const bool matches_service = wanted.services.empty() || std::ranges::count(wanted.services, one.part.service) > 0;
    return !(matches_timeline && matches_backup && matches_service);
  });
  std::erase_if(catalog->damaged, [&](const auto& one) { return !backup.empty() && one.first != backup; });
  if (catalog->windows.empty()) {
    const std::string which = (backup.empty() ? "" : " " + backup) +
                              (wanted.services.empty() ? "" : " of " + join(wanted.services, " or ")) +
                              (timeline.empty() ? "" : " in the timeline " + timeline + " (see --timeline)");
    return fail(ErrorCode::not_found, (catalog->damaged.empty() ? "" : catalog->damaged.rbegin()->second.text + "; ") +
                                          "'" + wanted.repository + "' has no backup" + which);
  }
  return catalog;
}

}  // namespace

Result<Catalog> select_backups(ObjectStore& store, const Selection& wanted, const std::string& backup) {
  return filter_backups(Catalog::read(store), wanted, wanted.timeline, backup);
}

Result<Catalog> select_timeline(ObjectStore& store, const Catalog& all, const Selection& wanted) {
  const Result<std::string> chosen = wanted.timeline.empty() ? choose_timeline(all, wanted.target) : wanted.timeline;
  QUORATE_TRY(chosen);
  Result<Catalog> catalog = filter_backups(all, wanted, *chosen, {});
  QUORATE_TRY(catalog);
  for (const auto& [backup, error] : catalog->damaged) {
    wanted.warn("the services in backup " + backup + " are not considered: " + error.text);
  }
  check_snapshots(store, *catalog);
  if (catalog->windows.empty()) {
    return fail(ErrorCode::busy, "the backups were deleted meanwhile", "try again");
  }
  QUORATE_TRY(catalog->list_logs(store, logs_needed_since_ms(*catalog, wanted.target)));
  return catalog;
}

std::unexpected<Error> with_advice(Error error, const Catalog& catalog, const RestorePoint& point, LogIndex intact) {
  if (is_damage(error)) {
    error.text += nearest_point(without_damage(catalog, point.window->part, intact), point.time_ms);
  }
  return std::unexpected(std::move(error));
}

Status PastState::go_to(const Catalog& catalog, const RestorePoint& point) {
  const Part& part = point.window->part;
  Status done = replay.position().index.is_none() ? replay.load(part) : Status();
  done = done ? replay.run(*point.window, point.index, point.version) : done;
  if (!done) {
    return with_advice(done.error(), catalog, point, replay.position().index);
  }
  if (point.version && state->version() != *point.version) {
    return fail(ErrorCode::not_found, "no backup has " + version_text_(*point.version) +
                                          ". The nearest restorable point is " + version_text_(state->version()));
  }
  return {};
}

}  // namespace quorate::backup
