#include "etcd/sim/workload.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "etcd/sim/backup/restored_node.h"
#include "etcd/sim/check_history.h"
#include "etcd/sim/check_leases.h"
#include "etcd/sim/client.h"
#include "etcd/sim/long_lease.h"
#include "etcd/sim/model_client.h"
#include "etcd/sim/repeated_elections.h"
#include "etcd/sim/saved_index.h"
#include "etcd/sim/state_machine_safety.h"
#include "etcd/sim/store_service.h"
#include "etcd/sim/unauthorized_clients.h"
#include "etcd/sim/watcher.h"
#include "etcd/wire/request.h"
#include "simulator/runs/blocking_call.h"

namespace quorate::sim {
namespace {

constexpr Duration kEtcdSafetyPhase = std::chrono::seconds(2);
constexpr Duration kWatchersCatchUp = std::chrono::milliseconds(300);
constexpr Duration kLeaseCheckInterval = std::chrono::milliseconds(50);
constexpr Duration kReviveInterval = std::chrono::milliseconds(40);
constexpr Duration kAlarmInterval = std::chrono::milliseconds(100);
constexpr Duration kRestoredPhase = std::chrono::milliseconds(60);
constexpr Duration kAutoCompactionPeriod = std::chrono::milliseconds(100);
constexpr std::uint32_t kRestoredClients = 2;
constexpr std::uint32_t kFirstRestoredClient = 100;

class EtcdWorkload final : public Workload, private StoreEvents {
 public:
  /// `restore_point` is null if the cluster starts empty.
  EtcdWorkload(Cluster& cluster, const RunSettings& settings, Random random, const RestorePoint* restore_point)
      : cluster_(cluster), settings_(settings), random_(random), restore_point_(restore_point) {
    Random options = Random(settings.seed).split("etcd options");
    has_small_caches_ = options.chance(1, 3);  // so that reads soon go to the storage engine
    client_settings_.value_bytes_max = options.chance(1, 4) ? options.between(100, 2000) : 0;
    if (options.chance(1, 2) || settings.products.size() > 1) {
      client_settings_.leases_until = Instant(settings.safety_phase * 3 / 4);
    }
    if (restore_point != nullptr || settings.has_slow_network) {
      client_settings_.bypasses_auth = true;  // a backup may have authentication enabled
    } else if (options.chance(1, 8) || settings.operator_kind == OperatorKind::server_list ||
               settings.operator_kind == OperatorKind::stateful_set) {
      unauthorized_.emplace(cluster, random_.split("unauthorized clients"));
      client_settings_.bypasses_auth = true;
      histories_[node::kFirstGroup].key_prefix = "k";
    } else {
      draw_features(options.split("features"));
    }
    const std::uint32_t first_client = restore_point == nullptr ? 0 : kFirstRestoredClient;
    for (std::uint32_t i = 1; i <= settings.clients; ++i) {
      clients_.push_back(std::make_unique<Client>(first_client + i, client_settings_, cluster, random_.split("client"),
                                                  histories_, settings.groups));
    }
    for (std::uint32_t i = 1; i <= settings.watchers; ++i) {
      watchers_.push_back(std::make_unique<Watcher>(i, client_settings_, cluster, random_.split("watcher"), histories_,
                                                    settings.groups));
    }
    cluster.result().invariants.insert("I-03");
    cluster.services.emplace_back([this](Server& server, node::Node& node) {
      return std::make_unique<StoreService>(server, node, draw_options(server));
    });
  }

  /// Restores the cluster, and continues the history from the backup's revision.
  void prepare() override {
    if (restore_point_ == nullptr) {
      return;
    }
    cluster_.log_event("a new cluster, restored from the backup");
    const Backup& backup = restore_point_->backup;
    const Result<etcd::backup::ImportStats> held = restore_cluster(cluster_, backup.file, random_.split("restore"));
    if (!held) {
      cluster_.fail("a backup: it cannot be restored: " + held.error().text);
      return;
    }
    if (held->revision < backup.min_revision) {
      cluster_.fail("a backup: it ends at revision " + std::to_string(held->revision) + ", but revision " +
                    std::to_string(backup.min_revision) + " was applied when it was requested");
    }
    cluster_.queue().advance_to(restore_point_->at);
    histories_[kRestoredGroup] = history_until(restore_point_->history, held->revision);
    for (const auto& [revision, changes] : histories_[kRestoredGroup].changelog) {
      for (const Change& change : changes) {
        note_lease(kRestoredGroup, change);
      }
    }
  }

  void start(Duration time) override {
    std::ranges::for_each(clients_, &Client::start);
    std::ranges::for_each(watchers_, &Watcher::start);
    if (unauthorized_) {
      unauthorized_->start(time);
    }
    if (model_client_) {
      model_client_->start();
    }
    revive_watchers(0);
    if (quota_bytes_ != 0 || restore_point_ != nullptr) {  // a backup may have an alarm
      clear_alarms(0);
    }
    cluster_.schedule(time, Callback<>::to<&EtcdWorkload::stop_clients>(this));
  }

  void finish() override {
    stop_clients(0);
    require_progress();
    check_histories();
    if (backup_ && !cluster_.has_failed()) {
      continue_from_backup();
    }
  }

  /// A linearizable read, like `etcdctl endpoint health`.
  bool probe(Server& member) override {
    return call_(member, [&](service::ResponseCallback to) {
             kv_service_of(member).range(range_request("health", "", 0, false), etcd::Client::node(Instant::max()), to);
           }) == service::Outcome::ok;
  }

  AccessResult try_access(Server& member, Access access, bool /*is_connected*/) override {
    const std::optional<service::Outcome> outcome = call_(member, [&](service::ResponseCallback to) {
      etcd::KvService& store = kv_service_of(member);
      const etcd::Client client = etcd::Client::node(Instant::max());
      switch (access) {
        case Access::write: store.put(put_request("lasting", "1"), client, to); break;
        case Access::erase: store.delete_range(delete_request("lasting", "", false), client, to); break;
        case Access::read: store.range(range_request("lasting", "", 0, false), client, to); break;
      }
    });
    if (outcome == service::Outcome::ok) {
      return AccessResult::served;
    }
    if (outcome == service::Outcome::no_space) {
      return AccessResult::no_space;
    }
    return AccessResult::failed;
  }

  GroupId start_write(Server& member, const std::string& value, WriteDone done) override {
    writes_.push_back(std::move(done));
    kv_service_of(member).put(put_request("slow" + std::to_string(writes_.size()), value),
                              etcd::Client::node(Instant::max()),
                              service::ResponseCallback::to<&EtcdWorkload::on_written>(this, writes_.size() - 1));
    return node::kFirstGroup;
  }

  bool write_long_lived(Server& member, std::chrono::seconds ttl) override { return long_lease_.grant(member, ttl); }
  std::optional<bool> has_long_lived(Server& member) override { return long_lease_.exists(member); }
  bool outlast_long_lived() override { return long_lease_.outlast(); }

  void repeat_elections(Random random) override {
    const bool may_kill = settings_.products.size() == 1 && settings_.operator_kind == OperatorKind::none;
    check_leases_under_elections(cluster_, call_, random, may_kill);
  }

  void on_process_ended(Server& server) override {
    if (const auto disk = index_disks_.find(server.number()); disk != index_disks_.end()) {
      random_.chance(1, 2) ? disk->second.on_power_loss() : disk->second.on_process_crash();
    }
    safety_.on_process_ended(server.number());
    for (const auto& client : clients_) {
      client->on_process_ended(server.number());
    }
    for (const auto& watcher : watchers_) {
      watcher->on_process_ended(server.number());
    }
    if (unauthorized_) {
      unauthorized_->on_process_ended(server.number());
    }
    if (model_client_) {
      model_client_->on_process_ended(server.number());
    }
  }

  [[nodiscard]] std::vector<GroupId> independent_groups() const override {
    std::vector<GroupId> groups;
    while (groups.size() + 1 < settings_.groups) {
      groups.emplace_back(groups.size() + 2);
    }
    return groups;
  }

  bool take_backup(Server& server, std::uint64_t choice) override {
    const GroupId group(choice % settings_.groups + 1);
    if (server.host().replica(group).applied().is_none()) {
      return false;
    }
    static_cast<StoreService*>(server.find_service(StoreService::kName))
        ->take_backup(group, [this](Result<Backup> backup) {
          if (!backup) {
            cluster_.fail("a backup: it cannot be taken: " + backup.error().text);
            return;
          }
          cluster_.log_event("a backup of group " + std::to_string(backup->group.value()) + " is complete");
          backup_ = std::move(*backup);
        });
    return true;
  }

 private:
  /// Draws the features that only some runs have (swarm testing).
  void draw_features(Random random) {
    client_settings_.has_watch_options = random.chance(1, 3);
    has_small_steps_ = random.chance(1, 4);
    compacts_automatically_ = random.chance(1, 8);
    if (random.chance(1, has_small_steps_ ? 2 : 4)) {
      const GroupId group(random.between(1, settings_.groups));
      histories_[group].key_prefix = "k";
      model_client_.emplace(client_settings_, cluster_, random.split("model client"), group, histories_[group]);
    } else if (random.chance(1, 6)) {
      quota_bytes_ = random.between(6000, 16'000);
      client_settings_.value_bytes_max = 400;  // the latest values of all keys fit
    }
  }

  void on_written(std::uint64_t number, const service::Response& response) {
    const bool is_done = response.outcome == service::Outcome::ok;
    writes_[number](is_done ? "" : "outcome " + std::to_string(std::to_underlying(response.outcome)));
  }

  // ---- the servers

  /// The options of a process. If flags are mixed, they differ between processes, which must not change the effect of
  /// any command.
  StoreService::Options draw_options(Server& server) {
    StoreService::Options options{.groups = settings_.groups};
    options.service.progress_interval = std::chrono::milliseconds(150);
    options.service.min_lease_ttl = client_settings_.lease_ttl_seconds;
    if (has_small_caches_) {
      options.store.recent_bytes = options.store.cache_bytes = 1U << 10;
    }
    if (!server.is_observed()) {
      return options;
    }
    options.events = this;
    if (Random(settings_.seed).split("greedy client").between(1, 16) == server.number() &&
        !settings_.has_slow_network) {
      options.on_unfair = [this](const std::string& violation) { cluster_.fail(violation); };
    }
    if (has_small_steps_) {
      options.store.max_read_keys = random_.between(1, 8);
      options.store.max_read_bytes = std::size_t{1} << random_.between(6, 12);
      options.store.max_events = random_.between(1, 4);
      options.store.max_unwritten_bytes = 200 * (options.store.max_events - 1);
      options.store.large_deletion_bytes = options.store.max_read_keys > 2 ? 0 : 1;
      options.store.erasure = {.segment_revisions = static_cast<std::int64_t>(options.store.max_events),
                               .min_range_records = 2,
                               .max_bytes = 400 * options.store.max_read_keys};
      options.service.read_burst_bytes = options.store.max_read_bytes;
      options.service.watch_slice_bytes = options.store.max_read_bytes / 4;
    }
    options.auto_compaction.period = compacts_automatically_ ? kAutoCompactionPeriod : Duration();
    if (settings_.nodes.mix.flags) {
      if (random_.chance(1, 3)) {
        options.store.recent_bytes = std::size_t{1} << random_.between(8, 20);
        options.store.cache_bytes = std::size_t{1} << random_.between(8, 20);
      }
      options.service.max_txn_ops = random_.chance(1, 8) ? 1 : 128;
      options.service.min_lease_ttl += random_.chance(1, 4) ? 1 : 0;  // rarely, because the run waits for all leases
      options.service.quota_bytes = random_.chance(1, 2) ? 0 : 1U << 30;
    }
    options.service.quota_bytes = quota_bytes_ != 0 ? quota_bytes_ : options.service.quota_bytes;
    Disk& disk = index_disks_.try_emplace(server.number(), cluster_.queue(), random_.split("index disk")).first->second;
    disk.set_owner(server.process());
    options.index_disk = &disk;
    options.store.saved_index = draw_saved_index_options(disk, random_);
    if (random_.chance(1, 3)) {
      damage_saved_index(disk, random_, cluster_);
    }
    return options;
  }

  void on_events(const Server& server, GroupId group, std::int64_t revision,
                 std::span<const etcd::store::Event> events) override {
    if (histories_[group].applied_at.try_emplace(revision, cluster_.now()).second) {
      for (const etcd::store::Event& event : events) {
        note_lease(group, change_of(event));
      }
      check_quota(server, group);
    }
    if (cluster_.is_verbose()) {
      std::string text = "executes revision " + std::to_string(revision) + ":";
      for (const etcd::store::Event& event : events) {
        const Change change = change_of(event);
        text += change.is_erase ? " delete " + change.key : " put " + change.key + " = " + change.value.substr(0, 12);
      }
      cluster_.narrator->say_of({server.id().value(), group}, text);
    }
    check_safety(safety_.on_events(server.number(), group, revision, events));
  }

  void on_replaced(const Server& server, GroupId group, std::int64_t revision) override {
    cluster_.log_event(server.name() + " group " + std::to_string(group.value()) +
                       ": a snapshot brought it to revision " + std::to_string(revision));
    check_safety(safety_.on_replaced(server.number(), group, revision));
  }

  void on_auto_compaction(const Server& server, GroupId group, std::int64_t revision) override {
    const std::map<std::int64_t, Instant>& applied_at = histories_[group].applied_at;
    const auto applied = applied_at.find(revision);
    // A node's clock may run one per cent fast.
    if (applied != applied_at.end() && cluster_.now() - applied->second < kAutoCompactionPeriod * 98 / 100) {
      cluster_.fail("a compaction: " + server.name() + " compacts revision " + std::to_string(revision) +
                    " within the retention period");
    }
  }

  void check_safety(const std::string& wrong) { cluster_.check(wrong.empty() ? wrong : "I-03: " + wrong); }

  void note_lease(GroupId group, const Change& change) {
    if (change.is_erase || change.lease == 0) {
      leased_.erase({group, change.key});
    } else if (change.key.starts_with(histories_[group].key_prefix)) {
      leased_.insert({group, change.key});
    }
  }

  // ---- the quota

  /// The factor allows for a new leader, which does not count the entries that it has yet to apply.
  void check_quota(const Server& server, GroupId group) {
    if (quota_bytes_ == 0 || !server.is_member()) {
      return;
    }
    const auto& changelog = histories_[group].changelog;
    std::uint64_t bytes = 0;
    for (auto at = changelog.upper_bound(kv_service_of(server, group).store().compact_revision());
         at != changelog.end(); ++at) {
      for (const Change& change : at->second) {
        bytes += change.value.size();
      }
    }
    cluster_.check(bytes > 2 * quota_bytes_ ? "the quota: " + server.name() + " stores twice as much" : "");
  }

  /// Does what an operator does about NOSPACE: compacts the store, and disarms the alarm.
  void clear_alarms(std::uint64_t) {
    cluster_.schedule(kAlarmInterval, Callback<>::to<&EtcdWorkload::clear_alarms>(this));
    const Server* const server = cluster_.any_server(random_);
    const auto to = service::ResponseCallback::to<&EtcdWorkload::ignore>(this);
    for (std::uint32_t group = 1; server != nullptr && group <= settings_.groups; ++group) {
      using etcd::wire::AlarmRequest;
      etcd::KvService& service = kv_service_of(*server, GroupId(group));
      for (const etcd::store::Alarm& alarm : service.store().alarms()) {
        if (alarm.type == AlarmRequest::no_space) {
          const AlarmRequest disarm{
              .action = AlarmRequest::deactivate, .member = alarm.member, .alarm = AlarmRequest::no_space};
          service.compact(compact_request(service.store().revision()), etcd::Client::node(Instant::max()), to);
          service.alarm(etcd::wire::encode_request(disarm), etcd::Client::node(Instant::max()), to);
        }
      }
    }
  }
  void ignore(std::uint64_t, const service::Response&) {}

  // ---- the clients

  void revive_watchers(std::uint64_t) {
    if (!has_ended_) {
      std::ranges::for_each(watchers_, &Watcher::revive);
      cluster_.schedule(kReviveInterval, Callback<>::to<&EtcdWorkload::revive_watchers>(this));
    }
  }

  void stop_clients(std::uint64_t) {
    std::ranges::for_each(clients_, &Client::stop_starting);
    if (unauthorized_) {
      unauthorized_->stop();
    }
    if (model_client_) {
      model_client_->stop_starting();
    }
  }

  // ---- after the faults

  /// Runs until `done` holds, and fails the run if that takes too long.
  void await(const std::function<bool()>& done, const std::string& otherwise) {
    if (!cluster_.run_until(settings_.liveness_bound, done)) {
      cluster_.fail("V-11: " + otherwise + cluster_.describe());
    }
  }

  void require_progress() {
    await(
        [this] {
          return std::ranges::all_of(clients_, &Client::is_idle) && (!model_client_ || model_client_->is_idle());
        },
        "an operation has no result long after its deadline");
    const Instant limit = cluster_.now() + settings_.liveness_bound;
    for (std::uint32_t group = 1; group <= settings_.groups; ++group) {
      for (const Server* server : cluster_.servers()) {
        put_until_success(*server, GroupId(group), limit);
      }
    }
    await([this] { return std::ranges::none_of(cluster_.members(), has_greedy_requests); },
          "a request that has passed the admission, or waits for it, does not end (FS-4)");
    await([this] { return have_converged(); }, "replicas are not equal after the faults were repaired");
    wait_for_leases();
    await([this] { return have_converged(); }, "replicas are not equal after the last lease ended");
    std::ranges::for_each(watchers_, &Watcher::read_on);
    cluster_.run_for(kWatchersCatchUp);
  }

  static bool has_greedy_requests(const Server* member) {
    return static_cast<const StoreService*>(member->find_service(StoreService::kName))->has_greedy_requests();
  }

  void put_until_success(const Server& server, GroupId group, Instant limit) {
    Client& client = *clients_.front();
    while (!cluster_.has_failed()) {
      if (server.is_member()) {
        client.start_final_put(server.number(), group);
        if (cluster_.run_until(limit - cluster_.now(), [&] { return client.is_idle(); }) &&
            client.final_put_succeeded()) {
          return;
        }
      }
      if (cluster_.now() >= limit) {
        cluster_.fail("V-11: no write through " + server.name() + " after the faults were repaired" +
                      cluster_.describe());
      }
      cluster_.run_for(std::chrono::milliseconds(5));  // a rejection may be immediate
    }
  }

  /// No client renews a lease any more, so every key that is attached to a lease must be deleted.
  void wait_for_leases() {
    const Instant limit =
        cluster_.now() + std::chrono::seconds(client_settings_.lease_ttl_seconds) + settings_.liveness_bound;
    while (!cluster_.has_failed() && !leased_.empty()) {
      if (cluster_.now() > limit) {
        const auto& [group, key] = *leased_.begin();
        cluster_.fail("I-61: " + key + " of group " + std::to_string(group.value()) +
                      " belongs to a lease that should have expired long ago");
      }
      cluster_.run_for(kLeaseCheckInterval);
    }
  }

  /// True if, in every group, all replicas have applied the same commands. Their states must then be equal (I-04).
  bool have_converged() {
    const std::vector<Server*> servers = cluster_.servers();
    for (GroupId group(1); group.value() <= settings_.groups; group = GroupId(group.value() + 1)) {
      const auto is_level = [&](const Server* server) {
        return server->is_member() && !kv_service_of(*server, group).store().is_applying() &&
               server->host().replica(group).applied() == servers.front()->host().replica(group).applied();
      };
      if (!std::ranges::all_of(servers, is_level)) {
        return false;
      }
    }
    for (std::uint32_t group = 1; group <= settings_.groups; ++group) {
      compare_stores(servers, GroupId(group));
    }
    return true;
  }

  void compare_stores(const std::vector<Server*>& servers, GroupId group) {
    const auto hash_of = [group](const Server* server) {
      Hasher hasher;
      kv_service_of(*server, group).store().hash_into(hasher);
      return hasher.value();
    };
    const std::uint64_t first = hash_of(servers.front());
    cluster_.add_to_hash(first);
    for (const Server* server : servers) {
      if (hash_of(server) != first) {
        cluster_.fail("I-04: " + servers.front()->name() + " and " + server->name() +
                      " applied the same log and differ in group " + std::to_string(group.value()));
      }
    }
  }

  void check_histories() {
    has_ended_ = true;
    std::ranges::for_each(watchers_, &Watcher::finish);
    RunResult& result = cluster_.result();
    for (auto& [group, history] : histories_) {
      history.ended = cluster_.now();
      std::string wrong = cluster_.has_failed() ? "" : check_history(history);
      wrong =
          wrong.empty() && !cluster_.has_failed() ? check_leases(history, client_settings_.lease_ttl_seconds) : wrong;
      cluster_.check(wrong.empty() ? wrong : "a history: group " + std::to_string(group.value()) + ": " + wrong);
      for (const Operation& op : history.operations) {
        result.unknown += op.outcome == OperationOutcome::unknown ? 1 : 0;
      }
      for (const WatchRecord& watch : history.watches) {
        result.watch_events += watch.reported.size();
      }
    }
    if (model_client_ && !cluster_.has_failed()) {
      cluster_.check(model_client_->check());
    }
    for (const auto& client : clients_) {
      result.acknowledged += client->acknowledged();
    }
  }

  void continue_from_backup() {
    const RunResult restored = run_restored(settings_, {*backup_, histories_[backup_->group], cluster_.now()});
    RunResult& result = cluster_.result();
    result.was_restored = true;
    result.events += restored.events;
    if (!restored.violation.empty()) {
      result.violation = "restored from a backup of group " + std::to_string(backup_->group.value()) + " from n" +
                         std::to_string(backup_->node) + ": " + restored.violation;
      result.checker = restored.checker;
    }
  }

  Cluster& cluster_;
  const RunSettings& settings_;
  Random random_;
  const RestorePoint* const restore_point_;
  ClientSettings client_settings_;
  bool has_small_caches_ = false;
  bool has_small_steps_ = false;  ///< even a few keys need a scan, a streamed response, or events in several parts
  bool compacts_automatically_ = false;
  std::uint64_t quota_bytes_ = 0;  ///< 0: the run has no quota that it could reach
  /// By host, the disk for saved key indexes. It survives when the data directory or the records are replaced, to test
  /// index files that do not match the records.
  std::map<std::uint32_t, Disk> index_disks_;
  std::map<GroupId, History> histories_;
  StateMachineSafety safety_{histories_};
  std::set<std::pair<GroupId, std::string>> leased_;  ///< the clients' keys that are attached to a lease
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::optional<UnauthorizedClients> unauthorized_;
  std::optional<ModelClient> model_client_;
  BlockingCall call_{cluster_};
  std::vector<WriteDone> writes_;  ///< of start_write()
  LongLease long_lease_{cluster_};
  std::optional<Backup> backup_;  ///< the last backup that was taken
  bool has_ended_ = false;
};

}  // namespace

Product etcd_product() {
  return {.name = StoreService::kName,
          .adapt =
              [](RunSettings& settings, Random) {
                settings.safety_phase = kEtcdSafetyPhase;
                settings.faults.excluded.reset(std::to_underlying(Fault::take_backup));
              },
          .make_workload =
              [](Cluster& cluster, const RunSettings& settings, Random random) {
                return std::make_unique<EtcdWorkload>(cluster, settings, random, nullptr);
              }};
}

RunSettings etcd_settings(std::uint64_t seed, consensus::CoreFactory factory,
                          std::optional<OperatorKind> operator_kind) {
  return draw_settings(seed, std::move(factory), {etcd_product()}, operator_kind);
}

RunResult run_restored(RunSettings settings, const RestorePoint& restore_point) {
  settings.products = {etcd_product()};
  settings.products.front().make_workload = [&](Cluster& cluster, const RunSettings& restored, Random random) {
    return std::make_unique<EtcdWorkload>(cluster, restored, random, &restore_point);
  };
  settings.nodes.has_learners = false;
  settings.nodes.mix.versions = false;  // the newest binary has restored the data, and an older one may refuse it
  settings.faults.schedule = FaultSchedule();
  settings.operator_kind = OperatorKind::none;
  settings.skips_time = false;
  settings.groups = 1;
  settings.clients = kRestoredClients;
  settings.safety_phase = kRestoredPhase;
  return run(settings);
}

}  // namespace quorate::sim
