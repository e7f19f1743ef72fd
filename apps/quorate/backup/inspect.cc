// `quorate backup check`, `list`, `verify` and `prune`.

#include <algorithm>
#include <filesystem>
#include <ranges>

#include "backup/audit.h"
#include "backup/pruning.h"
#include "backup/restore/verifier.h"
#include "backup/services.h"
#include "backup/storage/repository.h"
#include "backup/storage/scratch_engine.h"
#include "backup/subcommands.h"
#include "base/size_text.h"
#include "base/utc_text.h"
#include "codec/json.h"
#include "server/command_line/output.h"
#include "terminal/table.h"

namespace quorate::backup_cli {
namespace {

Result<std::string> verify_window(backup::Verifier& verifier, const backup::Window& window) {
  const Result<Service> service = find_service(window.part.service);
  QUORATE_TRY(service);
  backup::ScratchEngine engine;
  QUORATE_TRY(engine.open());
  return verifier.verify(window, *service, engine);
}

/// False if all backups were deleted meanwhile.
Result<bool> verify_catalog(backup::ObjectStore& store, const backup::Catalog& catalog) {
  std::set<std::string> damaged;
  for (const auto& [backup, error] : catalog.damaged) {
    print_line(backup + ": FAILED: " + error.text);
    damaged.insert(backup);
  }
  backup::Verifier verifier(store, catalog);
  bool has_verified = false;
  for (const backup::Window& window : std::views::reverse(catalog.windows)) {
    const backup::Part& part = window.part;
    const Result<std::string> state = verify_window(verifier, window);
    if (!state && backup::is_deleted(store, part.backup)) {
      print_line(part.backup + " " + part.service + ": skipped, because the backup was deleted meanwhile");
      continue;
    }
    if (!state && !backup::is_damage(state.error())) {
      return std::unexpected(state.error());
    }
    print_line(part.backup + " " + part.service +
               (state ? ": restored, " + *state : ": FAILED: " + state.error().text));
    if (!state) {
      damaged.insert(part.backup);
    }
    has_verified = true;
    static_cast<void>(backup::record_verdict(store, part, state.has_value()));  // it may be read-only
  }
  if (!damaged.empty()) {
    return fail(ErrorCode::corrupt, "damaged backups: " + join(damaged, ", "));
  }
  return has_verified;
}

bool is_missing_directory(const std::string& location) {
  std::error_code error;
  return backup::names_directory(location) &&
         std::filesystem::status(location, error).type() == std::filesystem::file_type::not_found;
}

void print_deleted(const Options& options, const std::string& backup) {
  print_line((options.is_dry_run ? "would delete backup " : "deleted backup ") + backup);
}

}  // namespace

Status check_repository(backup::ObjectStore& store, const Options& options) {
  // The probe would create the directory, and so approve a mistyped path.
  if (is_missing_directory(options.repository)) {
    return fail(ErrorCode::not_found, "the directory '" + options.repository + "' does not exist",
                "correct the path, or create it with `mkdir -p -m 700`");
  }
  const std::string probe = "check/probe";
  QUORATE_TRY(store.list("manifests"));
  const Status written = store.put(probe, "probe");
  // `run` may wait for this check, and only its retention can free the space.
  if (!written && written.error().code == ErrorCode::no_space) {
    print_line("warning: " + written.error().text);
    return {};
  }
  QUORATE_TRY(written);
  // A bucket may forbid deletions on purpose.
  if (const Status removed = store.remove(probe); !removed) {
    print_line("warning: old backups cannot be deleted: " + removed.error().text);
  }
  print_line("backups can be written to " + options.repository);
  return {};
}

Status list_backups(backup::ObjectStore& store, const Options& options) {
  Result<backup::Catalog> catalog = backup::select_backups(store, options.selection());
  QUORATE_TRY(catalog);
  QUORATE_TRY(catalog->list_logs(store));
  backup::check_snapshots(store, *catalog);
  std::vector<std::vector<std::string>> rows{{"TIMELINE", "BACKUP", "SERVICE", "SIZE", "SNAPSHOT", "FROM", "TO"}};
  std::vector<std::string> objects;
  for (const backup::Window& window : catalog->windows) {
    const backup::Part& part = window.part;
    if (!window.is_restorable()) {
      continue;
    }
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
  std::vector<std::string> gaps = backup::find_gaps(*catalog);
  for (const auto& [backup, error] : catalog->damaged) {
    gaps.push_back(error.text);
  }
  const std::string text =
      options.format == "json"
          ? json::Object().add("windows", json::list(objects)).add("gaps", json::texts(gaps)).done() + "\n"
          : table_of(std::move(rows)) + join(gaps, "", [](const std::string& gap) { return "gap: " + gap + "\n"; });
  print_text(text);
  return {};
}

Status verify_backups(backup::ObjectStore& store, const Options& options) {
  constexpr int kAttempts = 3;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    Result<backup::Catalog> catalog = backup::select_backups(store, options.selection(), options.target.backup);
    QUORATE_TRY(catalog);
    QUORATE_TRY(catalog->list_logs(store));
    const Result<bool> has_verified = verify_catalog(store, *catalog);
    QUORATE_TRY(has_verified);
    if (*has_verified) {
      return {};
    }
  }
  return fail(ErrorCode::busy, "the backups are deleted faster than they can be restored", "raise --keep");
}

Status prune_backups(backup::ObjectStore& store, const Options& options) {
  Result<backup::Catalog> catalog = backup::Catalog::read(store);
  QUORATE_TRY(catalog);
  if (const std::string& backup = options.target.backup; !backup.empty()) {
    QUORATE_TRY(backup::check_removable(*catalog, backup));
    if (!options.is_dry_run) {
      QUORATE_TRY(backup::remove_backup(store, backup));
    }
    print_deleted(options, backup);
    return {};
  }
  const backup::Retention keep = *options.retention();
  const backup::Present now{std::min(now_ms(), backup::confirmed_time_ms(*catalog, keep)), now_ms()};
  const backup::Pruned pruned = backup::prune(store, *catalog, keep, now, options.is_dry_run);
  for (const auto& [backup, reason] : pruned.kept) {
    print_line("keeping backup " + backup + ": " + std::string(backup::reason_text(reason)));
  }
  for (const std::string& backup : pruned.deleted) {
    print_deleted(options, backup);
  }
  return pruned.status;
}

}  // namespace quorate::backup_cli
