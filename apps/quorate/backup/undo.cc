// `quorate backup diff` and `quorate backup undo`.

#include "backup/member_client.h"
#include "backup/restore/comparison.h"
#include "backup/services.h"
#include "backup/storage/scratch_engine.h"
#include "base/utc_text.h"
#include "codec/json.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"
#include "terminal/interruption.h"

namespace quorate::backup_cli {
namespace {

Service service_of(const Options& options) { return *find_service(options.path.empty() ? kEtcd : kTree); }

/// Compares the state at --since with that at `until`, in the given timeline.
Status for_each_change(backup::ObjectStore& store, const Options& options, const std::string& timeline,
                       const std::optional<Target>& until, const backup::Comparison::Visit& visit) {
  const Service service = service_of(options);
  const std::string name(service.name);
  backup::Selection wanted = options.selection();
  wanted.timeline = timeline;
  const Result<backup::Catalog> all = backup::Catalog::read(store);
  QUORATE_TRY(all);
  Result<backup::Catalog> catalog = backup::select_timeline(store, *all, wanted);
  QUORATE_TRY(catalog);
  catalog->advises_since = true;
  const Result<backup::RestorePoint> first = find_point(store, *catalog, name, options.target);
  QUORATE_TRY(first);
  const Result<backup::RestorePoint> last = until ? find_point(store, *catalog, name, *until) : first;
  QUORATE_TRY(last);
  if (last->time_ms < first->time_ms) {
    return fail(ErrorCode::invalid, "--until is before --since");
  }
  print_format(stderr, "comparing %s at %s with %s\n", name.c_str(), precise_utc_text(first->time_ms).c_str(),
               until ? precise_utc_text(last->time_ms).c_str() : "the cluster");
  backup::ScratchEngine engine;
  QUORATE_TRY(engine.open());
  backup::Comparison comparison(store, service, options.path.empty() ? options.prefix : options.path, engine);
  const std::optional<backup::RestorePoint> later = until ? std::optional(*last) : std::nullopt;
  QUORATE_TRY(comparison.load(*catalog, *first, later));
  return comparison.for_each(visit);
}

std::string kind_of(const backup::Change& change) {
  if (!change.before) {
    return "created";
  }
  return change.after ? "changed" : "deleted";
}

/// Prints and counts the results.
struct UndoReport {
  std::size_t undone = 0;
  std::size_t kept = 0;
  std::size_t failed = 0;

  void add(const std::string& key, const Result<backup::UndoAction>& action) {
    using enum backup::UndoAction;
    const auto count = [](std::size_t& counter, const std::string& line) {
      ++counter;
      print_line(line);
    };
    if (!action) {
      count(failed, "FAILED " + key + ": " + action.error().text);
      return;
    }
    switch (*action) {
      case none: break;
      case create: count(undone, "create " + key); break;
      case revert: count(undone, "revert " + key); break;
      case erase: count(undone, "delete " + key); break;
      case keep_ephemeral: count(kept, "skip   " + key + ": it belongs to a lease or session (--ephemeral)"); break;
      case keep_changed: count(kept, "skip   " + key + ": it was changed later (--overwrite)"); break;
      case keep_parent: count(kept, "skip   " + key + ": it has children that are kept"); break;
    }
  }
};

/// A member tells its timeline to anyone who may back up one of its services. Sets `member` to the one that did.
Result<std::string> ask_timeline(MemberClient& members, backup::ObjectStore& store, const std::string& service,
                                 std::size_t& member) {
  backup::Archiver cluster(members, store, {.service = service});
  const Result<backup::Response> head = cluster.head();
  if (!head && head.error().lacks_rights() && service != kEtcd) {
    return ask_timeline(members, store, kEtcd, member);
  }
  if (!head) {
    return std::unexpected(head.error().with_context("without --timeline, the cluster must name its own"));
  }
  member = cluster.member();
  return head->timeline;
}

}  // namespace

Status show_changes(backup::ObjectStore& store, const Options& options) {
  const auto show = [&](const backup::Change& change, const backup::LastWrite& write) {
    const std::string kind = kind_of(change);
    const std::string key = ranges::key_text(change.key);
    const std::string time = write.time_ms == 0 ? "" : precise_utc_text(write.time_ms);
    const std::string user = ranges::key_text(write.author);
    if (options.format == "json") {
      print_data(json::Object().text("change", kind).text("key", key).text("time", time).text("user", user).done());
    } else {
      const std::string at_time = time.empty() ? "" : " at " + time;
      const std::string by_user = user.empty() ? "" : " by " + user;
      print_line(kind + " " + key + at_time + by_user);
    }
    return Status();
  };
  return for_each_change(store, options, options.timeline, options.until.value_or(Target()), show);
}

Status undo_changes(backup::ObjectStore& store, const Options& options) {
  Result<MemberClient> members = MemberClient::discover(options);
  QUORATE_TRY(members);
  std::size_t member = 0;
  const Result<std::string> timeline =
      options.timeline.empty() ? ask_timeline(*members, store, std::string(service_of(options).name), member)
                               : options.timeline;
  QUORATE_TRY(timeline);

  MemberClient writer = *members;  // the first connections are idle while the backups load
  const auto call_member = std::bind_front(&MemberClient::send, &writer, member);
  const std::unique_ptr<backup::LiveKeys> live =
      options.path.empty() ? etcd::live_keys(call_member)
                           : zookeeper::live_znodes(options.zookeeper_servers, options.zookeeper_login);
  backup::Undo undo(*live, options.undo);
  UndoReport report;
  const auto undo_change = [&](const backup::Change& change, const backup::LastWrite&) -> Status {
    const Result<backup::UndoAction> action = is_interrupted() ? fail(ErrorCode::io, "interrupted") : undo.undo(change);
    const std::string key = ranges::key_text(change.key);
    if (!action && action.error().code == ErrorCode::io) {
      return fail(ErrorCode::io, key + ": " + action.error().text + ". It is safe to repeat the command");
    }
    report.add(key, action);
    return {};
  };
  QUORATE_TRY(for_each_change(store, options, *timeline, options.until, undo_change));
  for (const Error& error : undo.finish()) {
    if (error.code == ErrorCode::io) {
      return fail(ErrorCode::io, error.text + ". It is safe to repeat the command");
    }
    print_line("warning: " + error.text);
  }
  const auto [undone, kept, failed] = report;
  print_line(std::to_string(undone) + (options.undo.applies ? " undone, " : " to undo, ") + std::to_string(kept) +
             " skipped" + (options.undo.applies ? "" : ". This was a dry run; add --apply to write"));
  if (undone == 0 && !options.target.time_ms && options.target.backup.empty()) {
    print_line("The latest restorable point may already have the damage. Add --since with an earlier time.");
  }
  return failed == 0 ? Status() : fail(ErrorCode::invalid, std::to_string(failed) + " changes cannot be undone");
}

}  // namespace quorate::backup_cli
