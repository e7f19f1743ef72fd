// Archives etcd's store and the tree from a simulated cluster with faults, while the archiver restarts and the bucket
// fails. Restores to random points must give the states that the replicas had there.
//
// QUORATE_BACKUP_SEEDS=N runs more seeds.

#include <cstdlib>
#include <set>

#include <gtest/gtest.h>

#include "backup/archiver.h"
#include "backup/memory_store_for_test.h"
#include "backup/replay.h"
#include "backup/restore_point.h"
#include "backup/source.h"
#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "env/memory/record_store.h"
#include "etcd/files/backup/offline_store.h"
#include "etcd/sim/store_service.h"
#include "etcd/sim/workload.h"
#include "simulator/runs/run.h"
#include "simulator/runs/workload.h"
#include "zookeeper/files/format/offline_tree.h"
#include "zookeeper/sim/tree_service.h"
#include "zookeeper/sim/workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

constexpr int kPointsOfService = 25;

class SourceService final : public Service {
 public:
  SourceService(Server& server, node::Node& node) {
    const auto allow = [](const service::OperatorCaller&, const backup::Request&) { return Status(); };
    etcd_
        .emplace(node, "etcd", node::kFirstGroup, allow,
                 [&server](Instant by, service::ResponseCallback to) { kv_service_of(server).barrier_read(by, to); })
        .add_to(calls);
    tree_
        .emplace(node, "zookeeper", TreeService::kGroup, allow,
                 [&server](Instant by, service::ResponseCallback to) { tree_of(server).read({}, by, to); })
        .add_to(calls);
  }
  std::string name() const override { return "backup"; }
  Status open() override { return {}; }
  void shut_down() override {}
  void close() override {
    etcd_.reset();
    tree_.reset();
  }

  service::OperatorCalls calls;

 private:
  std::optional<backup::Source> etcd_;
  std::optional<backup::Source> tree_;
};

class BackupWorkload final : public Workload, private backup::Members {
 public:
  /// With `expects_no_gap`, the archiver also pauses, and the members must keep its log.
  BackupWorkload(Cluster& cluster, Random random, bool expects_no_gap = false)
      : cluster_(cluster), random_(random), expects_no_gap_(expects_no_gap) {
    cluster.services.emplace_back(
        [](Server& server, node::Node& node) { return std::make_unique<SourceService>(server, node); });
    store_.fault = [this] { return random_.chance(1, 12) ? fail(ErrorCode::io, "the bucket is down") : Status(); };
  }

  void start(Duration time) override { end_ = cluster_.now() + time; }
  AccessResult try_access(Server&, Access, bool) override { return AccessResult::not_promised; }

  void operate() override {
    while (cluster_.now() < end_ && !cluster_.has_failed()) {
      if (expects_no_gap_ && subjects_[0].is_held() && random_.chance(1, 4)) {
        cluster_.run_for(milliseconds(random_.between(500, 1500)));
        ++cluster_.result().trace_points["pauses"];
      }
      for (Subject& subject : subjects_) {
        cluster_.run_for(milliseconds(random_.between(1, 20)));
        record_states(subject);
        static_cast<void>(subject.archiver ? continue_backup(subject) : begin_backup(subject));
      }
    }
  }

  void finish() override {
    const backup::Catalog all = catalog();
    for (const Subject& subject : subjects_) {
      std::vector<std::pair<const backup::Window*, LogIndex>> points;
      for (const backup::Window& window : all.windows) {
        cluster_.check(window.is_broken() ? "a backup: its log has a hole" : "");
        for (const auto& [index, hash] : subject.states) {
          if (window.part.service == subject.name && window.part.position.index <= index && index <= window.end()) {
            points.emplace_back(&window, index);
          }
        }
      }
      for (int i = 0; i < kPointsOfService && !points.empty(); ++i) {
        const auto [window, index] = points[random_.between(0, points.size() - 1)];
        if (const Status same = restore(subject, *window, index); !same) {
          cluster_.fail("a backup: " + subject.name + " at " + std::to_string(index.value()) + ": " +
                        same.error().text);
        }
      }
    }
  }

 private:
  struct Subject {
    std::string name;
    backup::Archiver::VersionIn version_in;
    decltype(&etcd::backup::make_offline_store) make_state;
    std::optional<backup::Archiver> archiver{};
    std::map<LogIndex, std::uint64_t> states{};  ///< hashes of live replicas
    int reports_to_all = 0;

    /// True once all members have had time to store the hold.
    [[nodiscard]] bool is_held() const { return reports_to_all >= 3; }
  };

  std::size_t size() const override { return cluster_.host_count(); }

  Result<backup::Response> call(std::size_t member, const std::string& name, backup::Request request) override {
    const Server& server = cluster_.server(member + 1);
    const auto response = std::make_shared<std::optional<Result<std::string>>>();
    if (server.is_member() && !server.has_stopped && !cluster_.is_paused(server)) {
      static_cast<SourceService*>(server.find_service("backup"))
          ->calls.at(backup::call_of(name))
          .check_and_serve(Buffer::adopt(codec::encode_message(request, backup::kRequestFields)),
                           {.is_local_root = true},
                           [response](const Result<std::string>& bytes) { *response = bytes; });
      cluster_.run_until(cluster_.election_timeout(), [&] { return response->has_value(); });
    }
    const Result<std::string> bytes = response->value_or(fail(ErrorCode::busy, "no response"));
    QUORATE_TRY(bytes);
    return *codec::decode_message<backup::Response>(*bytes, backup::kResponseFields);
  }

  backup::Catalog catalog() {
    backup::Catalog all = *backup::Catalog::read(store_);
    EXPECT_TRUE(all.list_logs(store_));
    return all;
  }

  void record_states(Subject& subject) {
    for (const Server* member : cluster_.members()) {
      const group::StateMachine& live = subject.name == "etcd"
                                            ? static_cast<const group::StateMachine&>(kv_service_of(*member).store())
                                            : tree_of(*member).state_machine();
      if (!live.is_applying() && !subject.states.contains(live.applied())) {
        Hasher hasher;
        live.hash_into(hasher);
        subject.states[live.applied()] = hasher.value();
      }
    }
  }

  Status begin_backup(Subject& subject) {
    backup::Archiver archiver(
        *this, store_, {.backup = backup::backup_id(0, ++backups_), .service = subject.name, .is_continuous = true});
    const Result<backup::Response> head = archiver.head();
    QUORATE_TRY(head);
    const Result<backup::Part> part = archiver.save_snapshot(subject.version_in);
    QUORATE_TRY(part);
    QUORATE_TRY(backup::write_manifest(store_, {*part}));
    subject.archiver.emplace(archiver).begin_log(head->position);
    return {};
  }

  Status continue_backup(Subject& subject) {
    const LogIndex applied_before = subject.states.rbegin()->first;
    const Status saved = subject.archiver->save_log(&uploads_);
    if (subject.archiver->has_gap()) {
      cluster_.check(expects_no_gap_ && subject.is_held() ? "a backup: " + saved.error().text : "");
      subject.reports_to_all = 0;
      subject.archiver.reset();
    }
    QUORATE_TRY(saved);
    const backup::Request report = subject.archiver->report();
    cluster_.check(report.position.index < applied_before ? "a backup: it claims a time, but lacks earlier writes"
                                                          : "");
    std::size_t reached = 0;
    for (std::size_t member = 0; member < size(); ++member) {
      reached += call(member, subject.name, report) ? 1 : 0;
    }
    subject.reports_to_all += reached == size() ? 1 : 0;
    if (!random_.chance(1, 10)) {
      return {};
    }
    const backup::Window window = *catalog().find(report.backup, subject.name);  // the archiver restarts
    return subject.archiver.emplace(static_cast<backup::Members&>(*this), store_, window.part).resume_log(window);
  }

  Status restore(const Subject& subject, const backup::Window& window, LogIndex index) {
    const ClockBehaviour clock;
    NodeEnv env(cluster_.queue(), Owner{}, random_, clock);
    env::MemoryRecords memory;
    env::MemoryRecordStore records(memory, env, env, env);
    const auto state = subject.make_state(GroupId(1), records);
    backup::Replay replay(store_, *state);
    QUORATE_TRY(replay.load(window.part));
    QUORATE_TRY(replay.run(window, index));
    if (index > window.part.position.index && window.covers(replay.time_ms())) {
      QUORATE_TRY(check_targets(subject, window, records, replay.time_ms(), state->version()));
    }
    const auto restarted = subject.make_state(GroupId(1), records);  // sees only what was written
    QUORATE_TRY(restarted->machine().recover(group::kFirstGeneration));

    return backup::Replay(store_, *restarted).state_hash() == subject.states.at(index)
               ? Status()
               : fail(ErrorCode::corrupt, "the replicas had another state");
  }

  /// The last command had `time_ms`, and gave `version`. A restore to that time must pass exactly that version.
  Status check_targets(const Subject& subject, const backup::Window& window, env::RecordStore& records,
                       std::int64_t time_ms, std::int64_t version) {
    const backup::Catalog own{.windows = {window}};
    const Result<backup::RestorePoint> point = backup::point_at_time(store_, own, subject.name, time_ms);
    if (!point) {
      return point.error().code == ErrorCode::invalid ? Status() : std::unexpected(point.error());  // ambiguous
    }
    const auto state = subject.make_state(GroupId(2), records);
    backup::Replay replay(store_, *state);
    QUORATE_TRY(replay.load(window.part));
    QUORATE_TRY(replay.run(window, point->index, version));
    ++cluster_.result().trace_points["replayed points"];
    return state->version() == version ? Status() : fail(ErrorCode::corrupt, "its time gives an earlier state");
  }

  Cluster& cluster_;
  Random random_;
  const bool expects_no_gap_;
  backup::UploadPace uploads_{milliseconds(10), {}};
  backup::MemoryStore store_;
  Subject subjects_[2] = {{"etcd", etcd::backup::revision_in, etcd::backup::make_offline_store},
                          {"zookeeper", zookeeper::files::zxid_in, zookeeper::files::make_offline_tree}};
  std::uint32_t backups_ = 0;
  Instant end_;
};

std::uint64_t backup_seeds() {
  const char* const wanted = std::getenv("QUORATE_BACKUP_SEEDS");
  return parse_number(wanted == nullptr ? "" : wanted).value_or(6);
}

TEST(ContinuousBackup, RestoresTheStatesThatTheReplicasHad) {
  const Product backup{
      .name = "backup",
      .adapt = [](RunSettings& settings, Random) { settings.safety_phase = std::chrono::seconds(2); },
      .make_workload = [](Cluster& cluster, const RunSettings&,
                          Random random) { return std::make_unique<BackupWorkload>(cluster, random); }};
  const std::uint64_t seeds = backup_seeds();
  std::uint64_t points = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const consensus::Protocol& protocol = *protocols::ordered()[seed % protocols::ordered().size()];
    RunSettings settings =
        draw_settings(seed, protocol.cores, {etcd_product(), zookeeper_product(), backup}, OperatorKind::none);
    settings.operator_kind = OperatorKind::product;  // set late, which keeps the faults that need fixed servers
    settings.faults.exclude(Fault::take_backup);
    settings.faults.exclude(Fault::slow_network);
    RunResult result = run(settings);
    EXPECT_EQ(result.violation, "") << "seed " << seed;
    points += result.trace_points["replayed points"];
  }
  EXPECT_GT(points, seeds * 10);
  std::cout << points << " replayed points\n";
}

TEST(ContinuousBackup, PausesAndRestartsLeaveNoGap) {
  const Product backup{.name = "backup",
                       .adapt = [](RunSettings& settings, Random) { settings.safety_phase = std::chrono::seconds(4); },
                       .make_workload =
                           [](Cluster& cluster, const RunSettings&, Random random) {
                             return std::make_unique<BackupWorkload>(cluster, random, /*expects_no_gap=*/true);
                           }};
  const std::set faults{Fault::crash, Fault::crash_all, Fault::power_loss, Fault::restart, Fault::partition};
  std::uint64_t pauses = 0;
  for (std::uint64_t seed = 1; seed <= backup_seeds(); ++seed) {
    const consensus::Protocol& protocol = *protocols::ordered()[seed % protocols::ordered().size()];
    RunSettings settings =
        draw_settings(seed, protocol.cores, {etcd_product(), zookeeper_product(), backup}, OperatorKind::none);
    settings.operator_kind = OperatorKind::product;
    settings.nodes.log_retention = std::chrono::hours(1);
    settings.nodes.log_tail_entries = settings.nodes.log_catch_up_entries = 1'000'000;
    for (std::size_t fault = 0; fault < kFaultCount; ++fault) {
      if (!faults.contains(static_cast<Fault>(fault))) {
        settings.faults.exclude(static_cast<Fault>(fault));
      }
    }
    RunResult result = run(settings);
    EXPECT_EQ(result.violation, "") << "seed " << seed;
    pauses += result.trace_points["pauses"];
  }
  EXPECT_GT(pauses, 0U);
}

}  // namespace
}  // namespace quorate::sim
