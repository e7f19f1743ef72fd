#include "testing/runs/znode_run.h"

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "testing/runs/run_base.h"
#include "zookeeper/sim/client.h"

namespace quorate::sim {
namespace {

constexpr Duration kSafetyPhase = std::chrono::seconds(6);
constexpr Duration kVersionInterval = std::chrono::milliseconds(50);
const GroupId kGroup(1);

class ZnodeRun final : public RunBase {
 public:
  explicit ZnodeRun(const RunSettings& settings) : RunBase(settings) {
    const ZnodeTestClient::Dependencies deps{
        .cluster = cluster_,
        .history = history_,
        .fail = [this](std::string_view id, const std::string& what) { fail_run(std::string(id) + ": " + what); },
        .on_lock = [this](const ZnodeTestClient& holder) { check_lock(holder); }};
    for (std::uint32_t number = 1; number <= settings_.workload.clients; ++number) {
      clients_.push_back(
          std::make_unique<ZnodeTestClient>(deps, number, random_.split("client " + std::to_string(number))));
    }
  }

  RunResult carry_out(ZnodeRunStats& run_stats) {
    start_nodes();
    for (const auto& client : clients_) {
      client->start();
    }
    log_event("the safety phase begins");
    schedule_replica_checks();
    spread_cluster_version(0);
    faults_.start(Instant(settings_.safety_phase));
    run_until(Instant(settings_.safety_phase));
    if (result_.violation.empty()) {
      liveness_phase();
    }
    for (const auto& client : clients_) {
      run_stats.writes += client->acknowledged();
      run_stats.events += client->events();
      run_stats.read_only += client->read_only();
      run_stats.locks += client->locks();
      run_stats.sessions_lost += client->sessions_lost();
      result_.acknowledged += client->completed();
      result_.watch_events += client->events();
    }
    finalize_result();
    return std::move(result_);
  }

 private:
  void notify_clients_of_end(std::uint32_t node) override {
    for (const auto& client : clients_) {
      client->on_process_ended(node);
    }
  }

  /// In a real server, etcd's store tracks the cluster version. These runs have no such store, so this function sets
  /// the version on one random node at a time. Each incarnation learns it at a different time.
  void spread_cluster_version(std::uint64_t) {
    const auto number = static_cast<std::uint32_t>(version_random_.between(1, cluster_.node_count()));
    if (Node& node = cluster_.node(number); cluster_.is_upgraded() && node.is_alive()) {
      node.host().replica(kGroup).set_cluster_version(kNewestVersion);
    }
    cluster_.queue().schedule(cluster_.now() + kVersionInterval, Owner{},
                              Callback<>::to<&ZnodeRun::spread_cluster_version>(this));
  }

  void check_lock(const ZnodeTestClient& holder) {
    for (const auto& other : clients_) {
      if (other.get() != &holder && other->believes_in_lock()) {
        fail_run("ZK-4: client " + std::to_string(holder.number()) + " got the lock while client " +
                 std::to_string(other->number()) + " believed to have it");
      }
    }
  }

  /// Every client must complete another write. Then all sessions must end, and all replicas must be equal.
  void liveness_phase() {
    heal();
    std::vector<std::uint64_t> before;
    for (const auto& client : clients_) {
      client->calm_down();
      before.push_back(client->acknowledged());
    }
    const auto have_written = [&] {
      return std::ranges::equal(clients_, before,
                                [](const auto& client, std::uint64_t count) { return client->acknowledged() > count; });
    };
    if (!run_until(cluster_.now() + settings_.liveness_bound, have_written)) {
      fail_run("V-11: a client could not write within the time limit after the faults were repaired");
      return;
    }
    for (const auto& client : clients_) {
      client->stop();
    }
    const auto have_ended = [this] {
      for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
        if (stats_of(node).sessions > 0) {
          return false;
        }
      }
      return true;
    };
    if (!run_until(cluster_.now() + settings_.liveness_bound, have_ended)) {
      fail_run("V-11: a session without a client did not end");
      return;
    }
    std::map<LogIndex, std::uint64_t> hashes;
    for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
      const group::StateMachine& state_machine = cluster_.node(node).replicated_service(kGroup).state_machine();
      Hasher hasher;
      state_machine.hash_into(hasher);
      if (hashes.try_emplace(state_machine.applied(), hasher.value()).first->second != hasher.value() ||
          stats_of(node).ephemerals != 0) {
        fail_run("ZK-6: n" + std::to_string(node) + " has another tree than a node before it, or ephemeral nodes " +
                 "without a session");
      }
    }
  }
  [[nodiscard]] zookeeper::ZnodeStats stats_of(std::uint32_t node) {
    return static_cast<zookeeper::ZnodeService&>(cluster_.node(node).replicated_service(kGroup)).stats();
  }

  Random version_random_ = random_.split("cluster version");
  ZnodeHistory history_;
  std::vector<std::unique_ptr<ZnodeTestClient>> clients_;
};

/// Draws random flags, so that each incarnation of a node may have different ones. Only the leader's flags determine
/// the effect of a write. A session's timeout comes from the server that its client connected to.
void mix_flags(zookeeper::ZnodeConfig& config, Random& random) {
  config.allows_ttl = random.chance(1, 2);
  config.enforces_quota = random.chance(1, 2);
  config.skips_acl = random.chance(1, 2);
  config.min_session_timeout *= random.chance(1, 3) ? 6 : 1;
  config.linearizable_reads = random.chance(1, 3);
  config.read_only_after = random.chance(1, 2) ? std::chrono::milliseconds(200) : Duration::max();
}

}  // namespace

RunSettings znode_settings(std::uint64_t seed, consensus::CoreFactory factory) {
  RunSettings settings = default_settings(seed, factory);
  settings.services = Services::znode;
  settings.nodes.group_count = 1;
  settings.watchers = 0;
  settings.safety_phase = kSafetyPhase;
  return settings;
}

RunResult run_znodes(RunSettings settings, ZnodeRunStats& run_stats) {
  settings.nodes.make_service = [random = std::make_shared<Random>(settings.seed),
                                 saves = random_of_option(settings.nodes, "saves put off"),
                                 mixes = settings.nodes.mix.flags](const service::GroupContext& context) mutable {
    zookeeper::ZnodeConfig config;
    static_cast<service::ServiceConfig&>(config) = context.config;
    config.entropy = random.get();
    config.min_session_timeout = std::chrono::milliseconds(100);
    config.max_deferred_saves = saves && saves->chance(2, 3) ? static_cast<std::uint32_t>(saves->between(1, 32)) : 0;
    if (mixes) {
      mix_flags(config, *random);
    }
    return zookeeper::ZnodeService::make(config, context);
  };
  return ZnodeRun(settings).carry_out(run_stats);
}

}  // namespace quorate::sim
