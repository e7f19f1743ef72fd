// `quorate backup list`, `verify` and `prune`.

#include <algorithm>
#include <map>
#include <ranges>

#include "backup/key_spaces.h"
#include "backup/past_state.h"
#include "backup/scratch_engine.h"
#include "base/utc_text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "server/command_line/output.h"

namespace quorate::backup_cli {
namespace {

/// The times between the windows of a continuous backup, and the logs that lack a segment.
std::vector<std::string> find_gaps(const archive::Catalog& catalog) {
  std::vector<std::string> gaps;
  std::map<std::pair<std::string, std::string>, std::int64_t> ends;
  for (const archive::Window& window : catalog.windows) {
    if (const archive::Part& part = window.part; part.is_continuous && part.has_log()) {
      const auto add = [&](std::int64_t from_ms, std::int64_t to_ms, const char* reason) {
        if (from_ms != 0 && from_ms < to_ms) {
          gaps.push_back(part.service + " from " + precise_utc_text(from_ms) + " to " + precise_utc_text(to_ms) +
                         reason);
        }
      };
      std::int64_t& end_ms = ends[{part.timeline, part.service}];
      add(end_ms, part.time_ms, ": no backup has the log");
      add(window.end_ms, window.lost_until_ms, ": an object is missing");
      end_ms = std::max({end_ms, window.end_ms, window.lost_until_ms});
    }
  }
  return gaps;
}

/// Restores windows, the newest first. Where a log passes a later snapshot, both must give the same state.
class Verifier {
 public:
  Verifier(archive::ObjectStore& store, const archive::Catalog& catalog) : store_(store), catalog_(catalog) {}

  Result<std::string> verify(const archive::Window& window) {
    const archive::Part& part = window.part;
    const Result<Service> service = find_service(part.service);
    QUORATE_TRY(service);
    ScratchEngine engine;
    QUORATE_TRY(engine.open());
    if (service->key_space) {
      const auto groups = restore_key_space(store_, part, {}, {NodeId(1)}, NodeId(1), engine);
      return groups ? Result<std::string>(version_text(part.service, part.version))
                    : with_advice(groups.error(), catalog_, archive::RestorePoint::end_of(window));
    }
    PastState past(store_, *service, GroupId(1), engine);
    QUORATE_TRY(past.go_to(catalog_, archive::RestorePoint::start_of(window)));
    auto& snapshots = snapshots_[{part.timeline, part.service}];
    snapshots.insert({part.position.index, {&part, past.replay.state_hash()}});
    std::string equals;
    for (const auto& [index, other] : snapshots) {
      if (other.part != &part && index >= part.position.index && index <= window.end()) {
        QUORATE_TRY(past.go_to(catalog_, {&window, index, window.end_ms}));
        if (!past.replay.position().matches(other.part->position)) {
          continue;  // the disks were rolled back between the two backups
        }
        if (past.replay.state_hash() != other.hash) {
          static_cast<void>(archive::record_verdict(store_, *other.part, false));
          return fail(ErrorCode::corrupt,
                      "it differs from backup " + other.part->backup + " at log index " + std::to_string(index.value()),
                      "run `quorate replica compare`");
        }
        equals = "; agrees with backup " + other.part->backup;
      }
    }
    QUORATE_TRY(past.go_to(catalog_, archive::RestorePoint::end_of(window)));
    if (window.is_broken()) {
      return fail(ErrorCode::not_found, "its log is missing after " + precise_utc_text(window.end_ms));
    }
    return version_text(part.service, past.state->version()) + equals;
  }

 private:
  struct Snapshot {
    const archive::Part* part;
    std::uint64_t hash;
  };

  archive::ObjectStore& store_;
  const archive::Catalog& catalog_;
  std::map<std::pair<std::string, std::string>, std::map<LogIndex, Snapshot>> snapshots_;  ///< by timeline and service
};

Status remove_backups(archive::ObjectStore& store, const Options& options, const std::set<std::string>& backups) {
  for (const std::string& backup : std::views::reverse(backups)) {  // a parent goes last
    QUORATE_TRY(options.is_dry_run ? Status() : archive::remove_backup(store, backup));
    print_line((options.is_dry_run ? "would delete backup " : "deleted backup ") + backup);
  }
  return {};
}

}  // namespace

Status list_backups(archive::ObjectStore& store, const Options& options) {
  Result<archive::Catalog> catalog = select_backups(store, options, options.timeline);
  QUORATE_TRY(catalog);
  QUORATE_TRY(catalog->list_logs(store));
  std::vector<std::vector<std::string>> rows{{"TIMELINE", "BACKUP", "SERVICE", "SIZE", "SNAPSHOT", "FROM", "TO"}};
  std::vector<std::string> objects;
  for (const archive::Window& window : catalog->windows) {
    const archive::Part& part = window.part;
    rows.push_back({part.timeline, part.backup, part.service, (part.parent.empty() ? "" : "+") + size_text(part.bytes),
                    version_text(part.service, part.version), precise_utc_text(part.time_ms),
                    window.segments.empty() ? "-" : precise_utc_text(window.end_ms)});
    objects.push_back(json::Object()
                          .text("timeline", part.timeline)
                          .text("backup", part.backup)
                          .text("service", part.service)
                          .number("bytes", part.bytes)
                          .text("parent", part.parent)
                          .number("version", part.version)
                          .number("from_ms", part.time_ms)
                          .number("to_ms", window.end_ms)
                          .done());
  }
  std::vector<std::string> gaps = find_gaps(*catalog);
  for (const auto& [backup, error] : catalog->damaged) {
    gaps.push_back(error.text);
  }
  const std::string text =
      options.format == "json"
          ? json::Object().add("windows", json::list(objects)).add("gaps", json::texts(gaps)).done() + "\n"
          : table_of(std::move(rows)) + join(gaps, "", [](const std::string& gap) { return "gap: " + gap + "\n"; });
  std::fputs(text.c_str(), stdout);
  return {};
}

Status verify_backups(archive::ObjectStore& store, const Options& options) {
  Result<archive::Catalog> catalog = select_backups(store, options, options.timeline, options.target.backup);
  QUORATE_TRY(catalog);
  QUORATE_TRY(catalog->list_logs(store));
  std::set<std::string> damaged;
  for (const auto& [backup, error] : catalog->damaged) {
    print_line(backup + ": FAILED: " + error.text);
    damaged.insert(backup);
  }
  Verifier verifier(store, *catalog);
  for (const archive::Window& window : std::views::reverse(catalog->windows)) {
    const Result<std::string> state = verifier.verify(window);
    if (!state && !archive::is_damage(state.error())) {
      return std::unexpected(state.error());
    }
    print_line(window.part.backup + " " + window.part.service +
               (state ? ": restored, " + *state : ": FAILED: " + state.error().text));
    if (!state) {
      damaged.insert(window.part.backup);
    }
    static_cast<void>(archive::record_verdict(store, window.part, state.has_value()));  // it may be read-only
  }
  return damaged.empty() ? Status() : fail(ErrorCode::corrupt, "damaged backups: " + join(damaged, ", "));
}

Status apply_retention(archive::ObjectStore& store, const Options& options, const std::string& spared) {
  if (!options.keep && options.keep_for.count() == 0) {
    return {};
  }
  Result<archive::Catalog> catalog = archive::Catalog::read(store);
  QUORATE_TRY(catalog);
  const auto own =
      std::ranges::find(catalog->windows, spared, [](const archive::Window& one) { return one.part.backup; });
  const std::optional<archive::Part> taken = own == catalog->windows.end() ? std::nullopt : std::optional(own->part);
  const std::string timeline = taken ? taken->timeline : options.timeline;
  std::erase_if(catalog->windows,
                [&](const archive::Window& one) { return !timeline.empty() && one.part.timeline != timeline; });
  const auto expired = archive::expired_backups(
      store, *catalog, {options.keep.value_or(1), options.keep_for.count(), taken, options.is_dry_run}, now_ms());
  QUORATE_TRY(expired);
  return remove_backups(store, options, *expired);
}

Status prune_backups(archive::ObjectStore& store, const Options& options) {
  const std::string& backup = options.target.backup;
  if (backup.empty()) {
    return apply_retention(store, options, {});
  }
  const Result<archive::Catalog> catalog = archive::Catalog::read(store);
  QUORATE_TRY(catalog);
  bool exists = catalog->damaged.contains(backup);
  for (const archive::Window& window : catalog->windows) {
    exists = exists || window.part.backup == backup;
    if (window.part.parent == backup) {
      return fail(ErrorCode::invalid, "the incremental backup " + window.part.backup + " needs " + backup,
                  "delete it first");
    }
  }
  return exists ? remove_backups(store, options, {backup}) : fail(ErrorCode::not_found, "there is no backup " + backup);
}

}  // namespace quorate::backup_cli
