// `quorate backup create` and `quorate backup run`.

#include <algorithm>
#include <list>
#include <ranges>
#include <thread>

#include "backup/key_spaces.h"
#include "backup/log_thread.h"
#include "backup/services.h"
#include "cluster/status.h"
#include "env/posix/entropy.h"
#include "server/command_line/output.h"

namespace quorate::backup_cli {
namespace {

constexpr auto kRetryPause = std::chrono::milliseconds(250);
constexpr std::uint64_t kPollsPerManifestCheck = 40;
constexpr std::chrono::milliseconds kLongestPauseAfterError = std::chrono::minutes(1);
constexpr std::chrono::milliseconds kLongestPauseAfterGap = std::chrono::minutes(15);

/// One backup of a running cluster. A continuous one archives its logs for as long as this object exists.
class Backup {
 public:
  Backup(archive::ObjectStore& store, const Options& options, bool is_continuous)
      : store_(store),
        options_(options),
        common_{.is_continuous = is_continuous, .lacks_quorum = options.lacks_quorum} {}

  /// Leaves nothing behind if it fails.
  Status take() {
    QUORATE_TRY(prepare());
    common_.backup = archive::backup_id(began_ms_, static_cast<std::uint32_t>(posix::SystemEntropy().next()));
    if (const Status saved = save_parts(); !saved) {
      logs_.clear();
      static_cast<void>(archive::remove_backup(store_, id()));
      return saved;
    }
    for (LogThread& log : logs_) {
      log.is_restorable = true;
    }
    for (const archive::Part& part : parts_) {
      const auto max_age = options_.max_age + (part.is_continuous && !part.has_log() ? 2 * options_.snapshot_interval
                                                                                     : std::chrono::milliseconds());
      members_->tell_all(part.has_log() ? part.service : kEtcd, {.kind = archive::Request::Kind::report,
                                                                 .service = part.service,
                                                                 .time_ms = part.lacks_quorum ? 0 : part.time_ms,
                                                                 .max_age_ms = max_age.count()});
      print_line(part.service + ": " + size_text(part.bytes) + (part.parent.empty() ? ", " : " of changes, ") +
                 version_text(part.service, part.version));
    }
    print_line("created backup " + id());
    return {};
  }

  /// Continues the logs of the last continuous backup, so that a restart leaves no gap. False if there is none.
  Result<bool> resume() {
    QUORATE_TRY(prepare());
    for (const archive::Window& window : catalog_.windows) {
      const archive::Part& part = window.part;
      common_.backup = part.is_continuous && part.timeline == common_.timeline && services_.contains(part.service)
                           ? part.backup
                           : id();
    }
    std::erase_if(catalog_.windows, [this](const archive::Window& one) { return one.part.backup != id(); });
    QUORATE_TRY(catalog_.list_logs(store_));
    for (const std::string& service : services_) {
      const archive::Window* const window = catalog_.find(id(), service);
      if (window == nullptr || window->is_broken() ||
          (window->part.has_log() &&
           !logs_.emplace_back(*members_, store_, window->part, options_).archiver().resume_log(*window))) {
        return false;
      }
      began_ms_ = std::min(began_ms_, window->part.time_ms);
    }
    for (LogThread& log : logs_) {
      log.is_restorable = true;
      log.start();
    }
    print_line("continuing backup " + id());
    return true;
  }

  [[nodiscard]] const std::string& id() const { return common_.backup; }
  [[nodiscard]] bool is_old() const { return now_ms() - began_ms_ >= options_.snapshot_interval.count(); }

  /// True if a log has a gap, or the backup was deleted.
  bool has_ended() {
    if (++polls_ % kPollsPerManifestCheck == 0) {
      const Result<archive::Part> own = archive::read_part(store_, id(), *services_.begin());
      if (!own && archive::is_damage(own.error())) {
        is_deleted_ = true;
        logs_.clear();
      }
    }
    return is_deleted_ || std::ranges::any_of(logs_, [](const LogThread& log) { return log.has_ended.load(); });
  }

 private:
  /// Checks the encryption key and the rights to each service, before anything is copied.
  Status prepare() {
    Result<archive::Catalog> catalog = archive::Catalog::read(store_);
    QUORATE_TRY(catalog);
    catalog_ = std::move(*catalog);
    const Result<MemberClient> members = MemberClient::discover(options_);
    QUORATE_TRY(members);
    members_.emplace(*members);
    services_ =
        options_.services.empty() ? members->services() : std::set(options_.services.begin(), options_.services.end());
    for (const std::string& name : services_) {
      QUORATE_TRY(find_service(name));
      if (!members->services().contains(name)) {
        return fail(ErrorCode::invalid,
                    "--services: the cluster serves " + join(members->services(), ", ") + ", but not " + name);
      }
      archive::Archiver probe(*members_, store_,
                              {.service = name == kTree ? kTree : kEtcd,
                               .timeline = common_.timeline,
                               .lacks_quorum = options_.lacks_quorum});
      QUORATE_TRY(head_of(probe));
    }
    return {};
  }

  Status save_parts() {
    for (const Service& service : kServices) {
      common_.service = service.name;
      if (services_.contains(common_.service) && service.key_space && options_.lacks_quorum) {
        print_line(common_.service + ": NOT saved, because ranges cannot be read without a quorum");
      } else if (services_.contains(common_.service)) {
        const Result<archive::Part> part = service.key_space ? save_ranges(*service.key_space) : save_group(service);
        QUORATE_TRY(part);
        parts_.push_back(*part);
      }
    }
    QUORATE_TRY(parts_.empty() ? fail(ErrorCode::invalid, "no service was saved")
                               : archive::write_manifest(store_, parts_));
    for (const archive::Part& part : parts_) {  // until now, a prune could not see that the parent is needed
      QUORATE_TRY(part.parent.empty() ? part : archive::read_part(store_, part.parent, part.service));
    }
    return {};
  }

  /// Waits for an election, and fixes the backup's timeline.
  Result<archive::Response> head_of(archive::Archiver& archiver) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(options_.wait_s);
    range_cli::Progress progress;
    Result<archive::Response> head = archiver.head();
    while (!head && head.error().code == ErrorCode::busy && std::chrono::steady_clock::now() < deadline &&
           !range_cli::is_interrupted()) {
      progress.report("waiting: " + head.error().text);
      std::this_thread::sleep_for(kRetryPause);
      head = archiver.head();
    }
    common_.timeline = head ? head->timeline : "";
    return head;
  }

  /// The log begins before the snapshot, because the members would not keep it while a large snapshot is copied.
  Result<archive::Part> save_group(const Service& service) {
    archive::Archiver archiver(*members_, store_, common_);
    const Result<archive::Response> head = head_of(archiver);
    QUORATE_TRY(head);
    if (common_.is_continuous) {
      logs_.emplace_back(*members_, store_, common_, options_).archiver().begin_log(head->position);
      logs_.back().start();
    }
    return archiver.save_snapshot(service.version_in);
  }

  Result<archive::Part> save_ranges(ranges::KeySpaceKind kind) {
    archive::Archiver clock(*members_, store_, {.service = kEtcd, .timeline = common_.timeline});

    range_cli::RangeClient client(join(members_->endpoints(), ","), members_->security(),
                                  std::chrono::seconds(options_.wait_s));
    QUORATE_TRY(client.connect(kind));
    const archive::Part* const parent = kind == ranges::KeySpaceKind::raw || options_.is_full ? nullptr : find_parent();
    Result<archive::Part> part = save_key_space(client, store_, common_, parent);
    if (!part && parent != nullptr && archive::is_damage(part.error())) {
      log_line(part.error().text + "; taking a full backup");
      part = save_key_space(client, store_, common_, nullptr);
    }
    QUORATE_TRY(part);
    const Result<archive::Response> end = head_of(clock);
    QUORATE_TRY(end);
    part->time_ms = end->time_ms;
    return part;
  }

  /// The last full part, until the changes since then have grown to half its size.
  [[nodiscard]] const archive::Part* find_parent() const {
    for (const archive::Window& window : std::views::reverse(catalog_.windows)) {
      if (const archive::Part& last = window.part;
          last.service == common_.service && last.timeline == common_.timeline) {
        const archive::Window* const full = catalog_.find(last.parent, last.service);
        return last.parent.empty()                                    ? &last
               : full != nullptr && 2 * last.bytes < full->part.bytes ? &full->part
                                                                      : nullptr;
      }
    }
    return nullptr;
  }

  archive::ObjectStore& store_;
  const Options& options_;
  archive::Part common_;  ///< what the next part begins with
  std::int64_t began_ms_ = now_ms();
  std::uint64_t polls_ = 0;
  bool is_deleted_ = false;
  archive::Catalog catalog_;
  std::optional<MemberClient> members_;
  std::set<std::string> services_;
  std::vector<archive::Part> parts_;
  std::list<LogThread> logs_;
};

/// Replaces `current` once its successor is complete.
Status advance(archive::ObjectStore& store, const Options& options, std::unique_ptr<Backup>& current) {
  auto next = std::make_unique<Backup>(store, options, true);
  const Result<bool> is_resumed = current == nullptr ? next->resume() : false;
  QUORATE_TRY(is_resumed);
  if (!*is_resumed) {
    next = std::make_unique<Backup>(store, options, true);
    QUORATE_TRY(next->take());
    // The logs must overlap: see archive::point_at_time().
    std::this_thread::sleep_for(std::chrono::milliseconds(current == nullptr ? 0 : archive::kClockSkewMs));
  }
  current = std::move(next);
  return *is_resumed ? Status() : apply_retention(store, options, current->id());
}

}  // namespace

Status create_backup(archive::ObjectStore& store, const Options& options) {
  Backup backup(store, options, false);
  if (const Status taken = backup.take(); !taken) {
    return fail(taken.error().code, taken.error().text + ". No backup was created, and none was deleted");
  }
  return apply_retention(store, options, backup.id());
}

Status run_archiver(archive::ObjectStore& store, const Options& options) {
  std::unique_ptr<Backup> current;
  auto next_attempt = std::chrono::steady_clock::now();
  const auto first_deadline = next_attempt + std::chrono::seconds(options.wait_s);
  for (std::chrono::milliseconds pause{}; !range_cli::is_interrupted(); std::this_thread::sleep_for(kRetryPause)) {
    const bool has_ended = current == nullptr || current->has_ended();
    if ((!has_ended && !current->is_old()) || std::chrono::steady_clock::now() < next_attempt) {
      continue;
    }
    const Status done = advance(store, options, current);
    if (current == nullptr && (done.error().code == ErrorCode::invalid ||
                               done.error().code == ErrorCode::permission_denied || next_attempt > first_deadline)) {
      return done;  // no alert knows of a backup that has never worked
    }
    if (!done) {
      log_line(done.error().text + "; trying again");
    }
    // A bucket that is slower than the writes causes one gap after another. It must not cause as many snapshots.
    pause = done && !has_ended
                ? kRetryPause
                : std::min(pause * 3 / 2 + kRetryPause, done ? kLongestPauseAfterGap : kLongestPauseAfterError);
    next_attempt = std::chrono::steady_clock::now() + pause;
  }
  return {};
}

}  // namespace quorate::backup_cli
