#include "testing/runs/run.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>

#include "consensus/quorum/sole_quorum.h"
#include "etcd/sim/check_history.h"
#include "etcd/sim/check_leases.h"
#include "etcd/sim/watcher.h"
#include "testing/runs/cell_run.h"
#include "testing/runs/ensemble/ensemble_run.h"
#include "testing/runs/run_base.h"
#include "testing/runs/znode_run.h"
#include "testing/sim/restored_node.h"

namespace quorate::sim {
namespace {

constexpr Duration kWatchersCatchUp = std::chrono::milliseconds(300);
constexpr Duration kLeaseCheckInterval = std::chrono::milliseconds(50);
constexpr Duration kReviveInterval = std::chrono::milliseconds(40);
constexpr Duration kRestoredPhase = std::chrono::milliseconds(60);
constexpr std::uint32_t kRestoredClients = 2;

/// A run of a protocol with a log and the key-value store.
class Run final : public RunBase {
 public:
  explicit Run(const RunSettings& settings) : RunBase(settings) {
    for (std::uint32_t i = 1; i <= settings_.workload.clients; ++i) {
      clients_.push_back(std::make_unique<Client>(settings_.workload.first_client + i, settings_.workload, cluster_,
                                                  random_.split("client"), histories_, settings_.nodes.group_count));
    }
    for (std::uint32_t i = 1; i <= settings_.watchers; ++i) {
      watchers_.push_back(std::make_unique<Watcher>(i, cluster_, random_.split("watcher"), histories_,
                                                    settings_.nodes.group_count, settings_.workload.keys));
    }
  }

  RunResult carry_out() {
    if (settings_.restore_point != nullptr) {
      begin_restored(*settings_.restore_point);
    }
    const Instant end_of_safety = cluster_.now() + settings_.safety_phase;
    start_nodes();
    for (const auto& client : clients_) {
      client->start();
    }
    for (const auto& watcher : watchers_) {
      watcher->start();
    }
    log_event("the safety phase begins");
    schedule_checks();
    faults_.start(end_of_safety);
    run_until(end_of_safety);
    liveness_phase();
    finish();
    if (backup_ && result_.violation.empty()) {
      run_restored();
    }
    return std::move(result_);
  }

  // ---- calls from the cluster -------------------------------------------------------------------------------
  void on_events(std::uint32_t node, GroupId group, std::int64_t revision,
                 std::span<const etcd::store::Event> events) override {
    if (histories_[group].applied_at.try_emplace(revision, cluster_.now()).second) {
      note_leases(group, events);
    }
    RunBase::on_events(node, group, revision, events);
  }

 private:
  void notify_clients_of_end(std::uint32_t node) override {
    for (const auto& client : clients_) {
      client->on_process_ended(node);
    }
    for (const auto& watcher : watchers_) {
      watcher->on_process_ended(node);
    }
  }
  void after_step() override {
    if (!timeline_) {
      return;
    }
    for (const auto& [group, history] : histories_) {
      for (std::size_t& reported = printed_operations_[group]; reported < history.operations.size(); ++reported) {
        timeline_->on_operation(group, history.operations[reported]);
      }
    }
  }

  void schedule_checks() {
    schedule_replica_checks();
    cluster_.queue().schedule(cluster_.now() + kReviveInterval, Owner{}, Callback<>::to<&Run::revive_watchers>(this));
  }

  /// Restores the cluster, and continues the history from the backup's revision.
  void begin_restored(const RestorePoint& restore_point) {
    log_event("a new cluster, restored from the backup");
    const Result<etcd::backup::ImportStats> held = cluster_.restore_all(restore_point.backup.file);
    if (!held) {
      fail_run("the backup cannot be restored: " + held.error().text, "a backup");
      return;
    }
    if (held->revision < restore_point.backup.min_revision) {
      fail_run("the backup ends at revision " + std::to_string(held->revision) + ", and revision " +
                   std::to_string(restore_point.backup.min_revision) + " was executed when it was asked for",
               "a backup");
    }
    cluster_.queue().advance_to(restore_point.at);
    histories_[kRestoredGroup] = history_until(restore_point.history, held->revision);
    for (const auto& [revision, changes] : histories_[kRestoredGroup].changelog) {
      for (const Change& change : changes) {
        note_lease(kRestoredGroup, change);
      }
    }
  }

  /// Discards the cluster, and checks that a cluster restored from its backup continues correctly.
  void run_restored() {
    RunSettings restored = settings_;
    restored.nodes.group_count = 1;
    restored.safety_phase = kRestoredPhase;
    restored.workload.first_client += settings_.workload.clients;
    restored.workload.clients = kRestoredClients;
    restored.faults = FaultSchedule();
    restored.restore_point = std::make_shared<RestorePoint>(
        RestorePoint{.backup = *backup_, .history = histories_[backup_->group], .at = cluster_.now()});
    const RunResult result = Run(restored).carry_out();
    result_.was_restored = true;
    result_.events += result.events;
    if (!result.violation.empty()) {
      result_.violation = "restored from a backup of group " + std::to_string(backup_->group.value()) + " from n" +
                          std::to_string(backup_->node) + ": " + result.violation;
      result_.checker = result.checker;
    }
  }

  void note_lease(GroupId group, const Change& change) {
    if (change.is_erase || change.lease == 0) {
      leased_.erase({group, change.key});
    } else {
      leased_.insert({group, change.key});
    }
  }

  /// Records the keys that are attached to a lease.
  void note_leases(GroupId group, std::span<const etcd::store::Event> events) {
    for (const etcd::store::Event& event : events) {
      note_lease(group, change_of(event));
    }
  }

  void revive_watchers(std::uint64_t) {
    for (const auto& watcher : watchers_) {
      watcher->revive();
    }
    cluster_.queue().schedule(cluster_.now() + kReviveInterval, Owner{}, Callback<>::to<&Run::revive_watchers>(this));
  }

  void liveness_phase() {
    if (!result_.violation.empty()) {
      return;
    }
    heal();
    for (const auto& client : clients_) {
      client->stop_starting();
    }
    const Instant bound = cluster_.now() + settings_.liveness_bound;
    const auto all_idle = [this] {
      return std::all_of(clients_.begin(), clients_.end(), [](const auto& client) { return client->is_idle(); });
    };
    if (!run_until(bound, all_idle)) {
      fail_run("V-11: an operation has no result long after its deadline");
      return;
    }
    final_puts(bound);
    if (result_.violation.empty() && !run_until(bound, [this] { return all_equal(); })) {
      fail_run("V-11: replicas are not equal " +
               std::to_string(settings_.liveness_bound / std::chrono::milliseconds(1)) +
               " ms after the faults were repaired");
      return;
    }
    if (wait_for_leases() && !run_until(cluster_.now() + settings_.liveness_bound, [this] { return all_equal(); })) {
      fail_run("V-11: replicas are not equal after the last lease ended");
    }
    for (const auto& watcher : watchers_) {
      watcher->read_on();
    }
    run_until(cluster_.now() + kWatchersCatchUp);
  }

  /// Waits for all leases to expire. No client renews a lease any more, so every key attached to a lease must be
  /// deleted. Returns false after a violation.
  bool wait_for_leases() {
    const Instant bound =
        cluster_.now() + std::chrono::seconds(settings_.workload.lease_ttl_seconds) + settings_.liveness_bound;
    while (run_until(cluster_.now() + kLeaseCheckInterval)) {
      if (leased_.empty()) {
        return true;
      }
      if (cluster_.now() > bound) {
        const auto& [group, key] = *leased_.begin();
        fail_run("I-61: " + key + " of group " + std::to_string(group.value()) +
                 " belongs to a lease that should have expired long ago");
      }
    }
    return false;
  }

  /// Writes to every group through every node. All these writes must succeed by `bound`.
  void final_puts(Instant bound) {
    for (std::uint32_t i = 0; i < settings_.nodes.group_count * cluster_.node_count(); ++i) {
      Client& client = *clients_[i % clients_.size()];
      const std::uint32_t node = i % cluster_.node_count() + 1;
      const GroupId group(i / cluster_.node_count() + 1);
      while (true) {
        client.start_final_put(node, group);
        if (!run_until(bound, [&] { return client.is_idle(); })) {
          fail_run("V-11: no write through n" + std::to_string(node) +
                   " within the time limit after the faults were repaired");
          return;
        }
        if (client.final_put_succeeded()) {
          break;
        }
        pause_before_retry();
      }
    }
  }

  /// I-04: in every group, all replicas have applied the same commands and have equal state.
  bool all_equal() {
    for (std::uint32_t i = 1; i <= settings_.nodes.group_count; ++i) {
      const GroupId group(i);
      const LogIndex applied = cluster_.node(1).host().replica(group).applied();
      for (std::uint32_t node = 2; node <= cluster_.node_count(); ++node) {
        if (cluster_.node(node).host().replica(group).applied() != applied) {
          return false;
        }
      }
      for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
        if (cluster_.node(node).store(group).is_applying()) {
          return false;
        }
      }
      if (!states_equal(group)) {
        return false;
      }
    }
    return true;
  }

  bool states_equal(GroupId group) {
    const auto hash_of = [&](std::uint32_t node) {
      Hasher hasher;
      cluster_.node(node).store(group).hash_into(hasher);
      return hasher.value();
    };
    const std::uint64_t first = hash_of(1);
    states_.add(first);
    for (std::uint32_t node = 2; node <= cluster_.node_count(); ++node) {
      if (hash_of(node) != first) {
        fail_run("I-04: n1 and n" + std::to_string(node) + " executed the same log and differ in group " +
                 std::to_string(group.value()));
      }
    }
    return true;
  }

  void finish() {
    for (const auto& watcher : watchers_) {
      watcher->finish();
    }
    for (auto& [group, history] : histories_) {
      history.ended = cluster_.now();
      if (result_.violation.empty()) {
        std::string wrong = check_history(history);
        wrong = wrong.empty() ? check_leases(history, settings_.workload.lease_ttl_seconds) : wrong;
        if (!wrong.empty()) {
          fail_run("group " + std::to_string(group.value()) + ": " + wrong, "a history");
        }
      }
      for (const Operation& op : history.operations) {
        result_.unknown += op.outcome == OperationOutcome::unknown ? 1 : 0;
      }
      for (const WatchRecord& watch : history.watches) {
        result_.watch_events += watch.reported.size();
      }
    }
    for (const auto& client : clients_) {
      result_.acknowledged += client->acknowledged();
    }
    finalize_result();
  }

  std::set<std::pair<GroupId, std::string>> leased_;  ///< keys that are attached to a lease
  std::map<GroupId, std::size_t> printed_operations_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
};

/// Draws random voter weights such that no single node forms a quorum.
std::vector<quorum::VoterWeight> draw_weights(std::uint32_t nodes, Random& random) {
  std::vector<NodeId> voters;
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    voters.emplace_back(node);
  }
  std::vector<quorum::VoterWeight> weights;
  do {
    weights.clear();
    for (const NodeId voter : voters) {
      weights.push_back({random.between(1, 3), voter, static_cast<std::uint32_t>(random.between(1, 3))});
    }
    std::ranges::sort(weights);
  } while (!quorum::find_sole_quorum(voters, weights).is_none());
  return weights;
}

}  // namespace

RunSettings default_settings(std::uint64_t seed, consensus::CoreFactory factory) {
  RunSettings settings;
  settings.seed = seed;
  settings.nodes.options_seed = seed;
  Random random(seed ^ 0x5EED);
  settings.nodes.factory = factory;
  settings.nodes.node_count = random.chance(1, 10) ? 5 : 3;
  settings.nodes.core.heartbeat_interval = std::chrono::milliseconds(static_cast<std::int64_t>(random.between(15, 30)));
  settings.nodes.core.election_timeout = 5 * settings.nodes.core.heartbeat_interval;
  settings.nodes.core.window_messages = random.between(1, 16);
  settings.nodes.core.max_entries_per_message = random.between(1, 64);
  settings.nodes.core.commit_notice_delay = std::chrono::milliseconds(static_cast<std::int64_t>(random.between(0, 3)));
  settings.nodes.service.request_timeout = settings.workload.request_timeout;
  settings.nodes.service.election_timeout = settings.nodes.core.election_timeout;
  settings.nodes.service.expiry_check_interval = std::chrono::milliseconds(100);
  settings.nodes.service.steady_link_after = settings.nodes.core.heartbeat_interval;
  settings.nodes.service.progress_interval = std::chrono::milliseconds(150);
  settings.nodes.service.min_lease_ttl = settings.workload.lease_ttl_seconds;
  if (random.chance(1, 3)) {  // small caches, so that reads soon go to the storage engine
    settings.nodes.store.recent_bytes = 1U << 10;
    settings.nodes.store.cache_bytes = 1U << 10;
  }
  settings.workload.value_bytes_max = random.chance(1, 4) ? random.between(100, 2000) : 0;
  settings.nodes.log.segment_bytes = std::uint64_t{1} << random.between(14, 17);
  settings.nodes.log.cache_bytes = random.chance(1, 3) ? 2048 : 1U << 20;
  settings.nodes.engine_write_interval = std::chrono::milliseconds(static_cast<std::int64_t>(random.between(1, 20)));
  settings.nodes.engine_flush_interval = std::chrono::milliseconds(static_cast<std::int64_t>(random.between(20, 400)));
  // Logs are truncated early and snapshots have small chunks. So most runs have snapshots, and faults happen at every
  // stage of them.
  settings.nodes.log_tail_entries = random.between(0, 60);
  settings.nodes.snapshots.chunk_bytes = random.between(100, 4000);
  settings.nodes.snapshots.window_chunks = static_cast<std::uint32_t>(random.between(1, 6));
  settings.nodes.snapshots.repeat_after = std::chrono::milliseconds(static_cast<std::int64_t>(random.between(10, 60)));
  settings.nodes.snapshots.stall_timeout =
      std::chrono::milliseconds(static_cast<std::int64_t>(random.between(100, 400)));
  settings.nodes.snapshot_bytes_per_second = random.chance(1, 2) ? 0 : random.between(100'000, 4'000'000);
  settings.nodes.scrub_interval =
      random.chance(1, 2) ? Duration{} : std::chrono::milliseconds(static_cast<std::int64_t>(random.between(50, 500)));
  if (random.chance(1, 2)) {
    settings.workload.leases_until = Instant(settings.safety_phase * 3 / 4);
  }
  if (factory.supports_quorum_sizes && settings.nodes.node_count == 5 && random.chance(1, 2)) {
    settings.nodes.core.quorum_sizes = {.phase_1 = 4, .phase_2 = 2};
  }
  if (factory.supports_weights && settings.nodes.node_count == 5 && random.chance(1, 2)) {
    settings.nodes.weights = draw_weights(settings.nodes.node_count, random);
  }
  if (random.chance(1, 2)) {  // keep the log for lagging members; otherwise they soon need a snapshot
    settings.nodes.away_after = std::chrono::milliseconds(static_cast<std::int64_t>(random.between(1, 1000)));
  } else {
    settings.nodes.log_catch_up_entries = random.between(0, 100);
  }
  if (random.chance(1, 3)) {  // writes are throttled for lagging followers
    settings.nodes.max_uncommitted_bytes = random.between(300, 5000);
  }
  settings.nodes.mix = {.versions = true, .flags = factory.keeps_log()};
  if (random.chance(1, 4)) {  // commands are applied in many slices, which differ between the nodes
    settings.nodes.apply_slice_work = random.between(1, 20);
  }
  return settings;
}

RunResult run(const RunSettings& settings) {
  if (settings.carry_out != nullptr) {
    return settings.carry_out(settings);
  }
  if (settings.services == Services::both) {
    return run_ensemble(settings);
  }
  if (settings.services == Services::znode) {
    ZnodeRunStats stats;
    return run_znodes(settings, stats);
  }
  return settings.nodes.factory.keeps_log() ? Run(settings).carry_out() : run_cells(settings);
}

}  // namespace quorate::sim
