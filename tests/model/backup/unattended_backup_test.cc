// Months of `quorate backup run` with retention. Episodes of up to three faults alternate with calm times.
//
//   1. A random time of the retention period restores the right state, or a member has a finding about it.
//      Damage from outside may go unnoticed until the next upkeep, and damage inside an object until the daily
//      `verify`.
//   2. Retention deletes no backup from that period, by the true time, and no parent of a remaining backup.
//   3. A store that is too small for the period still gets new backups.
//   4. After a calm time there is no finding, and old backups are gone.
//
// QUORATE_BACKUP_SEEDS=N runs more seeds, of two months each. QUORATE_BACKUP_TRACE=SEED prints one run.

#include <cstdlib>

#include <gtest/gtest.h>

#include "backup/audit.h"
#include "backup/restore_point.h"
#include "backup/run/model_world_for_test.h"
#include "backup/run/runner.h"
#include "backup/run/single_backup.h"
#include "base/text.h"
#include "base/utc_text.h"
#include "simulator/world/random.h"

namespace quorate::backup::model {
namespace {

constexpr std::int64_t kStep = 5 * kMinute;
constexpr std::int64_t kPeriod = 8 * kHour;
constexpr std::int64_t kMaxAge = 4 * kStep;
constexpr std::int64_t kUpkeepDelay = 75 * kMinute;
constexpr std::int64_t kClockError = 3 * kDay;

enum class Fault : std::uint8_t {
  small_store,
  full_store,
  flaky_store,
  unreadable_backup,
  unreadable_manifest,
  rotten_object,
  vanished_object,
  lifecycle_rule,
  local_clock,
  cluster_clock,
  second_run,
  scheduled_create,
  replaced_members,
  changed_password,
  crashes,
  all_clocks,  ///< the last one; it occurs only alone
};

struct Daemon {
  Daemon(World& world, BackupSettings settings)
      : process(world, std::move(settings)), runner(process, world.store, process.settings) {}
  ~Daemon() { process.is_killed = true; }

  Process process;
  Runner runner;
};

class Months {
 public:
  Months(std::uint64_t seed, bool is_traced) : random_(seed) {
    world_.trace = [this, is_traced](const std::string& line) {
      if (is_traced) {
        std::cout << utc_text(world_.now_ms) << " " << line << "\n";
      }
    };
    world_.on_saved = [this](const Part& part) {
      saved_["manifests/" + part.backup].push_back(part);
      last_saved_ms_ = world_.now_ms;
    };
    store_.before_removal = std::bind_front(&Months::check_removal, this);
  }

  void run(std::int64_t time_ms) {
    pass(kPeriod);
    while (violation.empty() && world_.now_ms < began_ms_ + time_ms) {
      pass(begin_episode());
      end_episode();
      pass(2 * kPeriod + 4 * kHour);  // a damaged backup may be kept as a parent for a second period
      check_healed();
    }
  }

  std::string violation;
  int restored = 0;
  int explained = 0;
  int not_yet_noticed = 0;

 private:
  std::int64_t draw(std::int64_t low, std::int64_t high) {
    return low + static_cast<std::int64_t>(random_.next() % static_cast<std::uint64_t>(high - low + 1));
  }
  bool strikes(Fault fault, std::uint64_t one_in) { return faults_.contains(fault) && random_.chance(1, one_in); }
  std::string any_of(const std::vector<std::string>& names) { return names[draw(0, std::ssize(names) - 1)]; }
  std::vector<std::string> objects_with(const std::string& text) const {
    std::vector<std::string> names;
    for (const auto& [name, bytes] : store_.objects) {
      if (name.contains(text)) {
        names.push_back(name);
      }
    }
    return names;
  }
  void require(bool holds, const std::string& what) {
    if (!holds && violation.empty()) {
      violation = utc_text(world_.now_ms) + ": " + what;
    }
  }

  BackupSettings settings(bool is_continuous) const {
    using std::chrono::milliseconds;
    return {
        .known_services = {{"transactions", "etcd"},
                           {"etcd", "etcd", [](ByteView key, ByteView) { return parse_number<std::int64_t>(key); }}},
        .endpoints = {world_.members.begin()->first},
        .retention = Retention{.period_ms = kPeriod},
        .interval = milliseconds(kStep),
        .snapshot_interval = milliseconds(kHour),
        .max_age = milliseconds(is_continuous ? kMaxAge : 0),
        .wait = milliseconds(kMinute),
        .is_continuous = is_continuous};
  }

  // ---- faults

  /// Returns its duration.
  std::int64_t begin_episode() {
    for (std::int64_t count = draw(1, 3); count > 0; --count) {
      faults_.insert(static_cast<Fault>(draw(0, std::to_underlying(Fault::all_clocks))));
    }
    if (random_.chance(1, 8)) {  // only alone does it guarantee progress
      faults_ = {Fault::small_store};
    } else if (faults_.contains(Fault::all_clocks)) {
      faults_ = {Fault::all_clocks};
    }
    world_.trace("faults " + join(faults_, " ", [](Fault one) { return std::to_string(std::to_underlying(one)); }));
    world_.retained_entries = random_.chance(1, 2) ? 20 : 200;
    const std::string backup = any_of(*store_.list("manifests"));
    const std::int64_t error_ms = random_.chance(2, 3) ? kClockError : -kClockError;
    for (const Fault fault : faults_) {
      switch (fault) {
        case Fault::small_store: store_.capacity = bytes_of_others() + 9 * kSnapshotBytes + 40 * write_bytes_; break;
        case Fault::full_store: store_.capacity = 0; break;
        case Fault::flaky_store: store_.is_down = [this] { return random_.chance(1, 20); }; break;
        case Fault::unreadable_backup: store_.unreadable = backup; break;
        case Fault::unreadable_manifest: store_.unreadable = "manifests/" + backup; break;
        case Fault::local_clock: world_.local_error_ms = error_ms; break;
        case Fault::cluster_clock: world_.cluster_error_ms = -error_ms; break;
        case Fault::all_clocks: world_.local_error_ms = world_.cluster_error_ms = kClockError; break;
        default: break;
      }
    }
    if (!store_.unreadable.empty()) {
      noticed_by_ms_ = world_.now_ms + kUpkeepDelay;
    }
    return draw(kStep, world_.cluster_error_ms == 0 ? 2 * kDay : kPeriod / 2);
  }

  /// The backups of `create`, which `run` may not delete.
  std::size_t bytes_of_others() const {
    std::size_t bytes = 0;
    for (const std::string& manifest : objects_with("manifests/")) {
      bytes += saved_.contains(manifest) && saved_.at(manifest)[0].is_continuous ? 0 : 2 * kSnapshotBytes + 300;
    }
    return bytes;
  }

  void end_episode() {
    world_.trace("calm");
    store_.capacity = SIZE_MAX;
    store_.is_down = nullptr;
    store_.unreadable.clear();
    world_.local_error_ms = world_.cluster_error_ms = 0;
    second_.reset();
    faults_.clear();
  }

  void damage_objects() {
    const std::vector<std::string> manifests = objects_with("manifests/");
    const auto is_of_run = [this](const std::string& name) {
      return saved_.contains(name) && saved_[name][0].is_continuous;
    };
    if (std::ranges::count_if(manifests, is_of_run) < 3) {
      return;  // a new process cannot tell the loss of all backups from a new repository
    }
    const auto id_of = [](const std::string& manifest) { return manifest.substr(manifest.find('/') + 1); };
    std::vector<std::string> lost;
    if (strikes(Fault::vanished_object, 40)) {
      lost = {any_of(objects_with(""))};
    } else if (strikes(Fault::lifecycle_rule, 30)) {
      lost = objects_with(id_of(*std::ranges::find_if(manifests, is_of_run)));
    } else if (strikes(Fault::rotten_object, 100)) {
      world_.trace("rotten: " + *store_.rotten.insert(any_of(objects_with("/etcd-"))).first);
      has_unverified_rot_ = true;
    }
    for (const std::string& name : lost) {
      world_.trace("lost: " + name);
      store_.erase(name);
      noticed_by_ms_ = world_.now_ms + kUpkeepDelay;
      has_unverified_rot_ = has_unverified_rot_ || name.ends_with("-failed");
    }
  }

  void inject_faults() {
    if (world_.cluster_error_ms != 0) {
      wrong_clock_ms_ = world_.now_ms;
    }
    if (faults_.contains(Fault::vanished_object) || faults_.contains(Fault::lifecycle_rule) ||
        faults_.contains(Fault::rotten_object)) {
      damage_objects();
    }
    if (strikes(Fault::replaced_members, 20)) {
      world_.members.erase(world_.members.begin());
      world_.members["m" + std::to_string(world_.now_ms)];
    }
    if (strikes(Fault::changed_password, 50)) {
      ++world_.password;
    }
    if (strikes(Fault::crashes, 30)) {
      world_.trace("killed");
      first_.reset();
      restart_ms_ = world_.now_ms + draw(0, 3 * kHour);
    }
    if (strikes(Fault::second_run, 10)) {
      second_ = second_ == nullptr ? std::make_unique<Daemon>(world_, settings(true)) : nullptr;
    }
    if (strikes(Fault::scheduled_create, 24)) {
      Process process(world_, settings(false));
      static_cast<void>(take_single_backup(process, store_, process.settings));
      created_ms_ = world_.now_ms;
      if (first_ == nullptr) {  // the new backup is not overdue, although `run` is down
        noticed_by_ms_ = std::max(noticed_by_ms_, world_.now_ms + kStep);
      }
    }
  }

  // ---- time

  void pass(std::int64_t time_ms) {
    for (const std::int64_t end_ms = world_.now_ms + time_ms; world_.now_ms < end_ms && violation.empty();) {
      world_.now_ms += kStep / 2;
      if (random_.chance(3, 4)) {
        world_.writes.push_back({world_.now_ms, world_.cluster_ms(), write_bytes_});
      }
      world_.now_ms += kStep / 2;
      inject_faults();
      if (first_ == nullptr && world_.now_ms >= restart_ms_) {  // as systemd does
        first_ = std::make_unique<Daemon>(world_, settings(true));
      }
      step(first_);
      step(second_);
      const auto is_down = std::exchange(store_.is_down, nullptr);
      if (has_unverified_rot_ && world_.now_ms % kDay < kStep) {
        verify();
      }
      if (random_.chance(1, 6)) {
        check_promise();
      }
      store_.is_down = is_down;
      if (faults_ == std::set{Fault::small_store} && !has_misdated_backups()) {
        require(world_.now_ms - last_saved_ms_ < kPeriod + 2 * kHour, "a full store stays full");
      }
    }
  }

  void step(std::unique_ptr<Daemon>& daemon) {
    if (daemon == nullptr) {
      return;
    }
    daemon->process.run_logs();
    if (const Status running = daemon->runner.step(); !running) {
      world_.trace("exit: " + running.error().text);
      daemon.reset();
    }
  }

  // ---- checks

  Status read_up_to(const RestorePoint& point) {
    const Part& part = point.window->part;
    QUORATE_TRY(read_back(store_, part));
    for (const Segment& segment : point.window->segments) {
      if (Buffer bytes; segment.after < point.index) {
        QUORATE_TRY(read_segment(store_, part, segment, bytes));
      }
    }
    return {};
  }

  void verify() {
    Result<Catalog> catalog = Catalog::read(store_);
    if (!catalog || !catalog->damaged.empty() || !catalog->list_logs(store_)) {
      return;
    }
    has_unverified_rot_ = false;
    for (const Window& window : catalog->windows) {
      if (!record_verdict(store_, window.part, read_up_to(RestorePoint::end_of(window)).has_value())) {
        has_unverified_rot_ = true;
      }
    }
    noticed_by_ms_ = world_.now_ms + kUpkeepDelay;
  }

  Result<LogIndex> restore(std::int64_t time_ms) {
    Result<Catalog> catalog = Catalog::read(store_);
    QUORATE_TRY(catalog);
    check_snapshots(store_, *catalog);
    QUORATE_TRY(catalog->list_logs(store_, time_ms));
    LogIndex index;
    for (const char* service : {"transactions", "etcd"}) {
      const Result<RestorePoint> point = point_at_time(store_, *catalog, service, time_ms);
      QUORATE_TRY(point);
      QUORATE_TRY(read_up_to(*point));
      index = point->index;
    }
    return index;
  }

  /// Like the alert, it goes by the newest report that any member has.
  bool is_overdue() {
    return std::ranges::all_of(
        world_.members, [this](const auto& member) { return member.second.age_ms(world_.cluster_ms()) > kMaxAge; });
  }
  std::string findings() {
    std::string text = is_overdue() ? "overdue; " : "";
    for (const auto& [name, status] : world_.members) {
      text += join(status.failure_findings(world_.cluster_ms()), "; ", &health::Finding::headline);
    }
    return text;
  }
  bool has_finding_about_window() {
    const auto explains = [this](const auto& member) {
      const auto fails = [&](health::BackupTask task) {
        return member.second.failure_of(task, world_.cluster_ms()) != nullptr;
      };
      const bool cannot_look = faults_.contains(Fault::flaky_store) && fails(health::BackupTask::retention);
      return fails(health::BackupTask::window) || fails(health::BackupTask::log) || cannot_look;
    };
    return is_overdue() || std::ranges::any_of(world_.members, explains);
  }
  [[nodiscard]] bool has_misdated_backups() const {
    return world_.now_ms < wrong_clock_ms_ + kClockError + 3 * kPeriod;
  }

  void check_promise() {
    const std::int64_t time_ms = world_.now_ms - draw(kMaxAge + kStep, kPeriod);
    if (time_ms < std::max(began_ms_, wrong_clock_ms_) + 2 * kStep) {
      return;  // a target is a time by the cluster's clock
    }
    const Result<LogIndex> index = restore(time_ms);
    const auto expected =
        std::ranges::upper_bound(world_.writes, time_ms, {}, &World::Write::true_ms) - world_.writes.begin();
    const bool is_ambiguous = !index && index.error().code == ErrorCode::invalid && has_misdated_backups();
    if (index) {
      require(*index == LogIndex(expected), utc_text(time_ms) + " restores another state");
      ++restored;
    } else if (is_ambiguous || has_finding_about_window()) {
      ++explained;
    } else {
      require(has_unverified_rot_ || world_.now_ms < noticed_by_ms_ + kMaxAge,
              "no finding says: " + index.error().text);
      ++not_yet_noticed;
    }
  }

  void check_removal(const std::string& name) {
    const auto removed = saved_.extract(name);
    if (!removed) {
      return;
    }
    const Part& part = removed.mapped().front();
    require(part.time_ms <= world_.now_ms - kPeriod, "retention deletes " + part.backup + " too early");
    for (const auto& [manifest, parts] : saved_) {
      if (parts.front().parent == part.backup) {
        require(!store_.objects.contains(manifest), "retention deletes the parent of " + manifest);
      }
    }
  }

  void check_healed() {
    if (has_misdated_backups()) {
      pass(wrong_clock_ms_ + kClockError + 3 * kPeriod - world_.now_ms);
    }
    pass(created_ms_ + 26 * kHour - world_.now_ms);  // until the report of the last `create` has expired
    require(findings().empty(), "it has not healed: " + findings());
    const Catalog catalog = *Catalog::read(store_);
    const auto backups =
        std::ranges::count_if(catalog.windows, [](const Window& one) { return one.part.has_archived_log(); });
    require(backups <= kPeriod / kHour + 3, std::to_string(backups) + " backups remain");
  }

  sim::Random random_;
  World world_;
  Store& store_ = world_.store;
  const std::int64_t began_ms_ = world_.now_ms;
  std::set<Fault> faults_;
  const std::size_t write_bytes_ = random_.chance(1, 2) ? 0 : kSnapshotBytes / 5;
  std::map<std::string, std::vector<Part>> saved_;  ///< by the name of the manifest
  std::int64_t last_saved_ms_ = 0;
  std::int64_t created_ms_ = 0;
  std::int64_t restart_ms_ = 0;
  std::int64_t wrong_clock_ms_ = 0;  ///< when the cluster's clock was last wrong
  std::int64_t noticed_by_ms_ = 0;
  bool has_unverified_rot_ = false;
  std::unique_ptr<Daemon> first_;
  std::unique_ptr<Daemon> second_;
};

std::optional<std::uint64_t> number_in(const char* variable) {
  const char* const text = std::getenv(variable);
  return parse_number(text == nullptr ? "" : text);
}

TEST(UnattendedBackup, ThePeriodCanBeRestoredOrAFindingSaysWhyNot) {
  const std::optional<std::uint64_t> traced = number_in("QUORATE_BACKUP_TRACE");
  const std::uint64_t last = traced.value_or(number_in("QUORATE_BACKUP_SEEDS").value_or(1));
  int restored = 0;
  int explained = 0;
  int not_yet_noticed = 0;
  for (std::uint64_t seed = traced.value_or(1); seed <= last; ++seed) {
    Months months(seed, traced.has_value());
    months.run(60 * kDay);
    EXPECT_EQ(months.violation, "") << "seed " << seed;
    restored += months.restored;
    explained += months.explained;
    not_yet_noticed += months.not_yet_noticed;
  }
  EXPECT_GT(restored, 2 * (explained + not_yet_noticed));
  std::cout << restored << " times restored, " << explained << " explained, " << not_yet_noticed
            << " not yet noticed\n";
}

TEST(UnattendedBackup, AJumpOfAllClocksCostsAFullRepositoryOnlyItsOldestBackup) {
  World world{.on_saved = [](const Part&) {}, .trace = [](const std::string&) {}};
  const auto version_in = [](ByteView key, ByteView) { return parse_number<std::int64_t>(key); };
  Process process(world, {.known_services = {{"etcd", "etcd", version_in}},
                          .services = {"etcd"},
                          .endpoints = {"a"},
                          .retention = Retention{.period_ms = kPeriod}});
  world.store.before_removal = [](const std::string&) {};
  const auto backups_after_create = [&] {
    world.now_ms += kHour;
    static_cast<void>(take_single_backup(process, world.store, process.settings));
    return world.store.list("manifests")->size();
  };
  for (std::size_t count = 1; count <= 5; ++count) {
    EXPECT_EQ(backups_after_create(), count);
  }
  world.store.capacity = 0;
  EXPECT_EQ(backups_after_create(), 5U);
  world.local_error_ms = world.cluster_error_ms = kClockError;
  EXPECT_EQ(backups_after_create(), 4U);
}

}  // namespace
}  // namespace quorate::backup::model
