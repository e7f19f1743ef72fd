// `quorate backup undo`.

#include "backup/key_service.h"
#include "backup/member_client.h"
#include "backup/restore/comparison.h"
#include "backup/restore/period.h"
#include "backup/storage/scratch_engine.h"
#include "base/utc_text.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"
#include "terminal/interruption.h"

namespace quorate::backup_cli {
namespace {

/// Compares the state at --since with that at --until, in the given timeline. Without --until, that state is empty.
Status for_each_change(backup::ObjectStore& store, const Options& options, const std::string& timeline,
                       const backup::VisitChange& visit) {
  const KeyService keys = key_service_of(options);
  const std::string name(keys.service.name);
  backup::Selection wanted = options.selection();
  wanted.timeline = timeline;
  const Result<backup::Catalog> catalog = catalog_since(store, name, wanted);
  QUORATE_TRY(catalog);
  const Result<backup::Period> period =
      backup::find_period(store, *catalog, name, options.target, options.until.value_or(options.target));
  QUORATE_TRY(period);
  print_format(stderr, "comparing %s at %s with %s\n", name.c_str(), precise_utc_text(period->first.time_ms).c_str(),
               options.until ? precise_utc_text(period->last.time_ms).c_str() : "the cluster");
  backup::ScratchEngine engine;
  QUORATE_TRY(engine.open());
  backup::PastState before(store, keys.service, GroupId(1), engine);
  QUORATE_TRY(before.go_to(*catalog, period->first));
  if (!options.until) {
    return backup::compare_states(*before.state, nullptr, keys.scope, visit);
  }
  backup::PastState after(store, keys.service, GroupId(2), engine);
  QUORATE_TRY(after.go_to(*catalog, period->last));
  return backup::compare_states(*before.state, after.state.get(), keys.scope, visit);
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

Status undo_changes(backup::ObjectStore& store, const Options& options) {
  Result<MemberClient> members = MemberClient::discover(options);
  QUORATE_TRY(members);
  std::size_t member = 0;
  const std::string service(key_service_of(options).service.name);
  const Result<std::string> timeline =
      options.timeline.empty() ? ask_timeline(*members, store, service, member) : options.timeline;
  QUORATE_TRY(timeline);

  MemberClient writer = *members;  // the first connections are idle while the backups load
  const auto call_member = std::bind_front(&MemberClient::send, &writer, member);
  const std::unique_ptr<backup::LiveKeys> live =
      options.path.empty() ? etcd::live_keys(call_member)
                           : zookeeper::live_znodes(options.zookeeper_servers, options.zookeeper_login);
  backup::Undo undo(*live, options.undo);
  UndoReport report;
  const auto undo_change = [&](const backup::Change& change) -> Status {
    const Result<backup::UndoAction> action = is_interrupted() ? fail(ErrorCode::io, "interrupted") : undo.undo(change);
    const std::string key = ranges::key_text(change.key);
    if (!action && action.error().code == ErrorCode::io) {
      return fail(ErrorCode::io, key + ": " + action.error().text + ". It is safe to repeat the command");
    }
    report.add(key, action);
    return {};
  };
  QUORATE_TRY(for_each_change(store, options, *timeline, undo_change));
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
