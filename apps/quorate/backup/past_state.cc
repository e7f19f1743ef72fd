#include "backup/past_state.h"

#include <algorithm>

#include "backup/audit.h"
#include "server/command_line/output.h"

namespace quorate::backup_cli {
namespace {

Result<backup::Catalog> filter_backups(Result<backup::Catalog> catalog, const Options& options,
                                       const std::string& timeline, const std::string& backup) {
  QUORATE_TRY(catalog);
  std::erase_if(catalog->windows, [&](const backup::Window& one) {
    const bool matches_timeline = timeline.empty() || one.part.timeline == timeline;
    const bool matches_backup = backup.empty() || one.part.backup == backup;
    const bool matches_service = options.services.empty() || std::ranges::count(options.services, one.part.service) > 0;
    return !(matches_timeline && matches_backup && matches_service);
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

}  // namespace

Result<backup::Catalog> select_backups(backup::ObjectStore& store, const Options& options, const std::string& timeline,
                                       const std::string& backup) {
  return filter_backups(backup::Catalog::read(store), options, timeline, backup);
}

Result<backup::Catalog> select_timeline(backup::ObjectStore& store, const Options& options,
                                        const std::string& timeline) {
  const Result<backup::Catalog> all = backup::Catalog::read(store);
  QUORATE_TRY(all);
  return select_timeline(store, *all, options, timeline);
}

Result<backup::Catalog> select_timeline(backup::ObjectStore& store, const backup::Catalog& all, const Options& options,
                                        const std::string& timeline) {
  const Result<std::string> chosen = timeline.empty() ? backup::choose_timeline(all, options.target) : timeline;
  QUORATE_TRY(chosen);
  Result<backup::Catalog> catalog = filter_backups(all, options, *chosen, {});
  QUORATE_TRY(catalog);
  for (const auto& [backup, error] : catalog->damaged) {
    print_format(stderr, "warning: the services in backup %s are not considered: %s\n", backup.c_str(),
                 error.text.c_str());
  }
  backup::check_snapshots(store, *catalog);
  if (catalog->windows.empty()) {
    return fail(ErrorCode::busy, "the backups were deleted meanwhile", "try again");
  }
  QUORATE_TRY(catalog->list_logs(store, backup::logs_needed_since_ms(*catalog, options.target)));
  return catalog;
}

std::unexpected<Error> with_advice(Error error, const backup::Catalog& catalog, const backup::RestorePoint& point,
                                   LogIndex intact) {
  if (backup::is_damage(error)) {
    error.text += backup::nearest_point(backup::without_damage(catalog, point.window->part, intact), point.time_ms);
  }
  return std::unexpected(std::move(error));
}

Status PastState::go_to(const backup::Catalog& catalog, const backup::RestorePoint& point) {
  const backup::Part& part = point.window->part;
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
