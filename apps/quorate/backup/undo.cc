// `quorate backup diff` and `quorate backup undo`. Both compare two past states; only their keys are held in memory.

#include <algorithm>
#include <map>
#include <ranges>

#include "backup/live_keys.h"
#include "backup/past_state.h"
#include "backup/scratch_engine.h"
#include "base/utc_text.h"
#include "codec/json.h"
#include "range/client.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"

namespace quorate::backup_cli {
namespace {

struct LastWrite {
  std::int64_t time_ms = 0;  ///< 0: it is not in the archived log
  std::string author;
};

struct Change {
  std::string key;
  MaybeItem before;
  MaybeItem after;
  LastWrite write;
};

bool have_same_content(const MaybeItem& one, const MaybeItem& other) {
  return one && other ? one->value == other->value && one->acl == other->acl && one->is_ephemeral == other->is_ephemeral
                      : one.has_value() == other.has_value();
}

bool is_sequential(std::string_view path) {
  constexpr std::size_t kDigits = 10;
  return path.size() > kDigits && parse_number(path.substr(path.size() - kDigits));
}

Service service_of(const Options& options) { return *find_service(options.path.empty() ? kEtcd : kTree); }

class Comparison {
 public:
  Comparison(archive::ObjectStore& store, const Options& options) : store_(store), options_(options) {}

  /// Without `until`, the later state is empty.
  Status load(const std::string& timeline, const std::optional<Target>& until) {
    const std::string service(service_of(options_).name);
    Result<archive::Catalog> catalog = select_timeline(store_, options_, timeline);
    QUORATE_TRY(catalog);
    catalog->advises_since = true;
    const Result<archive::RestorePoint> first = find_point(store_, *catalog, service, options_.target);
    QUORATE_TRY(first);
    const Result<archive::RestorePoint> last = until ? find_point(store_, *catalog, service, *until) : first;
    QUORATE_TRY(last);
    if (last->time_ms < first->time_ms) {
      return fail(ErrorCode::invalid, "--until is before --since");
    }
    std::fprintf(stderr, "comparing %s at %s with %s\n", service.c_str(), precise_utc_text(first->time_ms).c_str(),
                 until ? precise_utc_text(last->time_ms).c_str() : "the cluster");
    QUORATE_TRY(engine_.open());
    QUORATE_TRY(load(before_, *catalog, *first));
    return until ? load_writes(*catalog, *first, *last) : Status();
  }

  /// Visits old keys in ascending order, and then new ones in descending order, as an undo of a tree needs them.
  Status for_each(const std::function<Status(const Change&)>& visit) {
    std::vector<std::string> keys = before_.keys;
    std::ranges::copy_if(std::views::reverse(after_.keys), std::back_inserter(keys),
                         [this](const std::string& key) { return !before_.has(key); });
    for (const std::string& key : keys) {
      const Result<MaybeItem> before = before_.read(key);
      QUORATE_TRY(before);
      const Result<MaybeItem> after = after_.read(key);
      QUORATE_TRY(after);
      QUORATE_TRY(have_same_content(*before, *after) ? Status() : visit({key, *before, *after, writes_[key]}));
    }
    return {};
  }

 private:
  struct Side {
    std::optional<PastState> past;
    std::vector<std::string> keys;

    [[nodiscard]] bool has(const std::string& key) const { return std::ranges::binary_search(keys, key); }
    [[nodiscard]] Result<MaybeItem> read(const std::string& key) const {
      return has(key) ? Result<MaybeItem>(past->state->read(key)) : std::nullopt;
    }
  };

  [[nodiscard]] const std::string& prefix() const { return options_.path.empty() ? options_.prefix : options_.path; }

  PastState& begin(Side& side) { return side.past.emplace(store_, service_of(options_), GroupId(++groups_), engine_); }

  Status load(Side& side, const archive::Catalog& catalog, const archive::RestorePoint& point) {
    QUORATE_TRY((side.past ? *side.past : begin(side)).go_to(catalog, point));
    Result<std::vector<std::string>> keys = side.past->state->list(prefix());
    QUORATE_TRY(keys);
    side.keys = std::move(*keys);
    return {};
  }

  /// Replays the logs between the two points, to see who wrote what. After a gap, only later writes are known.
  Status load_writes(const archive::Catalog& catalog, const archive::RestorePoint& first,
                     const archive::RestorePoint& last) {
    const archive::Part& goal = last.window->part;
    QUORATE_TRY(watch_from(catalog, first));
    for (const archive::Window& window : catalog.windows) {
      const archive::Part& part = window.part;
      if (part.service == goal.service && window.end_ms >= first.time_ms &&
          part.position.index <= after_.past->replay.position().index) {
        QUORATE_TRY(after_.past->go_to(catalog, {&window, goal.position.index, last.time_ms}));
      }
    }
    if (first.window != last.window && !after_.past->replay.position().matches(goal.position)) {
      QUORATE_TRY(watch_from(catalog, archive::RestorePoint::start_of(*last.window)));
    }
    return load(after_, catalog, last);
  }

  Status watch_from(const archive::Catalog& catalog, const archive::RestorePoint& point) {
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

  archive::ObjectStore& store_;
  const Options& options_;
  ScratchEngine engine_;
  std::uint64_t groups_ = 0;  ///< each state has its own group in `engine_`
  Side before_;
  Side after_;
  std::map<std::string, LastWrite> writes_;
};

/// Returns what was done, or would be; empty if the key needs nothing. ErrorCode::busy says why a key is kept.
Result<std::string> undo_change(LiveKeys& live, const Change& change, const Options& options) {
  const Result<MaybeItem> read = live.read(change.key);
  QUORATE_TRY(read);
  const MaybeItem& current = *read;
  if (have_same_content(current, change.before)) {
    return "";
  }
  if (!options.includes_ephemeral &&
      ((change.before && change.before->is_ephemeral) || (current && current->is_ephemeral))) {
    return fail(ErrorCode::busy, "it belongs to a lease or session (--ephemeral)");
  }
  if (!options.overwrites &&
      (!have_same_content(current, change.after) || (current && current->version != change.after->version))) {
    return fail(ErrorCode::busy, "it was changed later (--overwrite)");
  }
  QUORATE_TRY(options.applies ? live.replace(change.key, current, change.before) : Status());
  return !change.before ? "delete" : current ? "revert" : "create";
}

}  // namespace

Status show_changes(archive::ObjectStore& store, const Options& options) {
  Comparison comparison(store, options);
  QUORATE_TRY(comparison.load(options.timeline, options.until.value_or(Target())));
  return comparison.for_each([&](const Change& change) {
    const std::string kind = !change.before ? "created" : change.after ? "changed" : "deleted";
    const std::string key = ranges::key_text(change.key);
    const std::string time = change.write.time_ms == 0 ? "" : precise_utc_text(change.write.time_ms);
    const std::string user = ranges::key_text(change.write.author);
    print_line(options.format == "json"
                   ? json::Object().text("change", kind).text("key", key).text("time", time).text("user", user).done()
                   : kind + " " + key + (time.empty() ? "" : " at " + time) + (user.empty() ? "" : " by " + user));
    return Status();
  });
}

Status undo_changes(archive::ObjectStore& store, const Options& options) {
  Result<MemberClient> members = MemberClient::discover(options);
  QUORATE_TRY(members);
  archive::Archiver cluster(*members, store, {.service = std::string(service_of(options).name)});
  const Result<archive::Response> head =
      options.timeline.empty() ? cluster.head() : archive::Response{options.timeline};
  QUORATE_TRY(head);
  Comparison comparison(store, options);
  QUORATE_TRY(comparison.load(head->timeline, options.until));

  MemberClient writer = *members;  // the first connections may have been idle for long
  const std::unique_ptr<LiveKeys> live =
      options.path.empty() ? live_etcd_keys(writer, cluster.member()) : live_znodes(options);
  std::size_t undone = 0;
  std::size_t kept = 0;
  std::size_t failed = 0;
  QUORATE_TRY(comparison.for_each([&](const Change& change) -> Status {
    const Result<std::string> action =
        range_cli::is_interrupted() ? fail(ErrorCode::io, "interrupted") : undo_change(*live, change, options);
    const std::string key = ranges::key_text(change.key);
    // A znode's ACL says nothing about the other znodes, so a denial does not end the command.
    if (!action && action.error().is_io() && action.error().code != ErrorCode::permission_denied) {
      return fail(ErrorCode::io, key + ": " + action.error().text + ". It is safe to repeat the command");
    }
    if (!action) {
      const bool is_kept = action.error().code == ErrorCode::busy;
      ++(is_kept ? kept : failed);
      print_line((is_kept ? "skip   " : "FAILED ") + key + ": " + action.error().text);
    } else if (!action->empty()) {
      ++undone;
      print_line(*action + " " + key +
                 (!options.path.empty() && change.before && !change.after && is_sequential(key)
                      ? " (if its parent was deleted too, new sequential names may collide with it, or sort before it)"
                      : ""));
    }
    return {};
  }));
  print_line(std::to_string(undone) + (options.applies ? " undone, " : " to undo, ") + std::to_string(kept) +
             " skipped" + (options.applies ? "" : ". This was a dry run; add --apply to write"));
  if (undone == 0 && !options.target.time_ms && options.target.backup.empty()) {
    print_line("The latest restorable point may already have the damage. Add --since with an earlier time.");
  }
  return failed == 0 ? Status() : fail(ErrorCode::invalid, std::to_string(failed) + " changes cannot be undone");
}

}  // namespace quorate::backup_cli
