// `quorate backup diff` and `quorate backup undo`. Both compare two past states; only their keys are held in memory.

#include <algorithm>
#include <map>

#include "backup/member_client.h"
#include "backup/past_state.h"
#include "backup/storage/scratch_engine.h"
#include "base/utc_text.h"
#include "codec/json.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"
#include "terminal/interruption.h"

namespace quorate::backup_cli {
namespace {

struct LastWrite {
  std::int64_t time_ms = 0;  ///< 0: it is not in the archived log
  std::string author;
};

struct Change : backup::Change {
  LastWrite write;
};

Service service_of(const Options& options) { return *find_service(options.path.empty() ? kEtcd : kTree); }

class Comparison {
 public:
  Comparison(backup::ObjectStore& store, const Options& options) : store_(store), options_(options) {}

  /// Without `until`, the later state is empty.
  Status load(const std::string& timeline, const std::optional<Target>& until) {
    const std::string service(service_of(options_).name);
    Result<backup::Catalog> catalog = select_timeline(store_, options_, timeline);
    QUORATE_TRY(catalog);
    catalog->advises_since = true;
    const Result<backup::RestorePoint> first = find_point(store_, *catalog, service, options_.target);
    QUORATE_TRY(first);
    const Result<backup::RestorePoint> last = until ? find_point(store_, *catalog, service, *until) : first;
    QUORATE_TRY(last);
    if (last->time_ms < first->time_ms) {
      return fail(ErrorCode::invalid, "--until is before --since");
    }
    print_format(stderr, "comparing %s at %s with %s\n", service.c_str(), precise_utc_text(first->time_ms).c_str(),
                 until ? precise_utc_text(last->time_ms).c_str() : "the cluster");
    QUORATE_TRY(engine_.open());
    QUORATE_TRY(load(before_, *catalog, *first));
    return until ? load_writes(*catalog, *first, *last) : Status();
  }

  Status for_each(const std::function<Status(const Change&)>& visit) {
    for (const std::string& key : backup::undo_order(before_.keys, after_.keys)) {
      const Result<backup::MaybeItem> before = before_.read(key);
      QUORATE_TRY(before);
      const Result<backup::MaybeItem> after = after_.read(key);
      QUORATE_TRY(after);
      if (!backup::have_same_content(*before, *after)) {
        QUORATE_TRY(visit({{key, *before, *after}, writes_[key]}));
      }
    }
    return {};
  }

 private:
  struct Side {
    std::optional<PastState> past;
    std::vector<std::string> keys;

    [[nodiscard]] bool has(const std::string& key) const { return std::ranges::binary_search(keys, key); }
    [[nodiscard]] Result<backup::MaybeItem> read(const std::string& key) const {
      return has(key) ? Result<backup::MaybeItem>(past->state->read(key)) : std::nullopt;
    }
  };

  [[nodiscard]] const std::string& prefix() const { return options_.path.empty() ? options_.prefix : options_.path; }

  PastState& begin(Side& side) { return side.past.emplace(store_, service_of(options_), GroupId(++groups_), engine_); }

  Status load(Side& side, const backup::Catalog& catalog, const backup::RestorePoint& point) {
    if (!side.past) {
      begin(side);
    }
    QUORATE_TRY(side.past->go_to(catalog, point));
    Result<std::vector<std::string>> keys = side.past->state->list(prefix());
    QUORATE_TRY(keys);
    side.keys = std::move(*keys);
    return {};
  }

  /// Replays the logs between the two points, to see who wrote what. After a gap, only later writes are known.
  Status load_writes(const backup::Catalog& catalog, const backup::RestorePoint& first,
                     const backup::RestorePoint& last) {
    const backup::Part& goal = last.window->part;
    QUORATE_TRY(watch_from(catalog, first));
    for (const backup::Window& window : catalog.windows) {
      const backup::Part& part = window.part;
      if (part.service == goal.service && window.end_ms >= first.time_ms &&
          part.position.index <= after_.past->replay.position().index) {
        QUORATE_TRY(after_.past->go_to(catalog, {&window, goal.position.index, last.time_ms}));
      }
    }
    if (first.window != last.window && !after_.past->replay.position().matches(goal.position)) {
      QUORATE_TRY(watch_from(catalog, backup::RestorePoint::start_of(*last.window)));
    }
    return load(after_, catalog, last);
  }

  Status watch_from(const backup::Catalog& catalog, const backup::RestorePoint& point) {
    writes_.clear();
    PastState& past = begin(after_);
    QUORATE_TRY(past.go_to(catalog, point));
    past.state->on_change = [this, &past](ByteView key) {
      if (key.starts_with(prefix())) {
        writes_[std::string(key)] = {past.replay.time_ms(), past.replay.author()};
      }
    };
    return {};
  }

  backup::ObjectStore& store_;
  const Options& options_;
  backup::ScratchEngine engine_;
  std::uint64_t groups_ = 0;  ///< each state has its own group in `engine_`
  Side before_;
  Side after_;
  std::map<std::string, LastWrite> writes_;
};

std::string kind_of(const Change& change) {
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
  Comparison comparison(store, options);
  QUORATE_TRY(comparison.load(options.timeline, options.until.value_or(Target())));
  return comparison.for_each([&](const Change& change) {
    const std::string kind = kind_of(change);
    const std::string key = ranges::key_text(change.key);
    const std::string time = change.write.time_ms == 0 ? "" : precise_utc_text(change.write.time_ms);
    const std::string user = ranges::key_text(change.write.author);
    if (options.format == "json") {
      print_data(json::Object().text("change", kind).text("key", key).text("time", time).text("user", user).done());
    } else {
      const std::string at_time = time.empty() ? "" : " at " + time;
      const std::string by_user = user.empty() ? "" : " by " + user;
      print_line(kind + " " + key + at_time + by_user);
    }
    return Status();
  });
}

Status undo_changes(backup::ObjectStore& store, const Options& options) {
  Result<MemberClient> members = MemberClient::discover(options);
  QUORATE_TRY(members);
  std::size_t member = 0;
  const Result<std::string> timeline =
      options.timeline.empty() ? ask_timeline(*members, store, std::string(service_of(options).name), member)
                               : options.timeline;
  QUORATE_TRY(timeline);
  Comparison comparison(store, options);
  QUORATE_TRY(comparison.load(*timeline, options.until));

  MemberClient writer = *members;  // the first connections may have been idle for long
  const auto call_member = std::bind_front(&MemberClient::send, &writer, member);
  const std::unique_ptr<backup::LiveKeys> live =
      options.path.empty() ? etcd::live_keys(call_member)
                           : zookeeper::live_znodes(options.zookeeper_servers, options.zookeeper_login);
  backup::Undo undo(*live, options.undo);
  UndoReport report;
  const auto undo_change = [&](const Change& change) -> Status {
    const Result<backup::UndoAction> action = is_interrupted() ? fail(ErrorCode::io, "interrupted") : undo.undo(change);
    const std::string key = ranges::key_text(change.key);
    if (!action && action.error().code == ErrorCode::io) {
      return fail(ErrorCode::io, key + ": " + action.error().text + ". It is safe to repeat the command");
    }
    report.add(key, action);
    return {};
  };
  QUORATE_TRY(comparison.for_each(undo_change));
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
