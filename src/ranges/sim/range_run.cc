#include "ranges/sim/range_run.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ranges/sim/clients.h"
#include "ranges/sim/convergence.h"
#include "ranges/sim/operator.h"
#include "ranges/sim/transactions/clients.h"
#include "testing/world/fleet_faults.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::int64_t kYearInMs = 365LL * 24 * 3600 * 1000;

// In election timeouts.
constexpr int kTimeForLeaders = 40;
constexpr int kTimeToConverge = 150;
struct PhaseTimes {
  int with_faults;
  int without_clients;  ///< how long before the end of the faults the clients stop, so faults hit quiesced ranges
  int to_stay_converged;
};

/// The phase lengths of a run. With transactions they are shorter, especially the phases in which ranges are idle.
PhaseTimes times_of(const sim::RunSettings& settings) {
  return settings.services == sim::Services::ranges ? PhaseTimes{25, 4, 4} : PhaseTimes{16, 1, 1};
}

/// The kind of a run. There are several kinds because some faults cannot be combined. For example, a replica that may
/// have lost the end of its log needs responses from all voters, so no server may be lost in the same run.
enum class Kind : std::uint8_t {
  fixed_servers,     ///< no membership changes; disks may write their sectors in any order
  changing_servers,  ///< servers are added, removed and lost
  damaged_disks,
  lost_majority,
  missed_split,  ///< voters are made to miss a split; no random faults, and hardly any log is kept
};

/// Draws the kind of run. Never Kind::lost_majority with transactions, which guarantee nothing after such a loss.
Kind kind_of(const sim::RunSettings& settings) {
  if (settings.services == sim::Services::ranges && sim::Random(settings.seed).split("missed split").chance(1, 12)) {
    return Kind::missed_split;
  }
  const std::uint64_t last = settings.services == sim::Services::ranges ? 19 : 18;
  const std::uint64_t choice = sim::Random(settings.seed).split("kind").between(0, last);
  return choice < 8    ? Kind::fixed_servers
         : choice < 15 ? Kind::changing_servers
         : choice < 19 ? Kind::damaged_disks
                       : Kind::lost_majority;
}

KeySpaceOptions draw_key_space(const sim::RunSettings& settings) {
  sim::Random random = sim::Random(settings.seed).split("key space");
  const Duration timeout = settings.nodes.core.election_timeout;
  KeySpaceOptions options{.cores = settings.nodes.factory, .zone = random.chance(1, 4) ? "zone" : ""};
  options.placement.range_max_bytes = random.between(200, 600);
  options.placement.merge_max_bytes = options.placement.range_max_bytes / random.between(3, 6);
  const auto timeouts_per_second = static_cast<std::uint32_t>(std::chrono::seconds(1) / timeout);
  options.placement.hot_load = 15 * timeouts_per_second;
  options.placement.moves_per_node = random.between(1, 4);
  options.placement.balances = !random.chance(1, 8);
  options.split_load =
      random.chance(1, 4) ? 0 : static_cast<std::uint32_t>(random.between(8, 30)) * timeouts_per_second;
  options.dead_after = timeout * static_cast<int>(random.between(3, 12));
  options.cold_after = timeout * static_cast<int>(random.between(1, 3));
  options.measure_after = timeout / static_cast<int>(random.between(1, 4));
  options.page_bytes = random.between(40, 600);
  if (kind_of(settings) == Kind::fixed_servers && random.chance(1, 5)) {
    options.placement.replicas = random.chance(1, 2) ? 1 : 5;
  }
  return options;
}

ServerOptions draw_options(const sim::RunSettings& settings) {
  KeySpaceOptions key_space = draw_key_space(settings);
  if (settings.services == sim::Services::ranges) {
    return {{key_space}};
  }
  sim::Random random = sim::Random(settings.seed).split("transactions");
  ServerOptions options;
  if (random.chance(1, 20)) {
    options.key_spaces.push_back(key_space);
    key_space.chooses_voters = false;
  }
  key_space.kind = KeySpaceKind::transactional;
  key_space.placement.range_max_bytes *= 8;  // leave room for old MVCC versions
  key_space.placement.merge_max_bytes *= 6;
  options.key_spaces.push_back(key_space);

  const auto timeouts = [&](std::uint64_t min, std::uint64_t max) {
    return settings.nodes.core.election_timeout * static_cast<int>(random.between(10 * min, 10 * max)) / 10;
  };
  options.transactions = {.retention = random.chance(1, 4) ? Duration() : timeouts(2, 6),
                          .client_safe_point_lasts = timeouts(1, 4),
                          .timestamp_window = timeouts(1, 8) / 2,
                          .lock_wait = timeouts(1, 4) / 2,
                          .wake_delay = timeouts(1, 10) / 50,
                          .old_lock_after = timeouts(3, 20),
                          .locks_per_page = static_cast<std::uint32_t>(random.between(1, 3))};
  return options;
}

class RangeRun {
 public:
  explicit RangeRun(const sim::RunSettings& settings)
      : kind_(kind_of(settings)),
        random_(sim::Random(settings.seed).split("variant " + std::to_string(settings.variant))),
        cluster_(settings, draw_options(settings), random_.split("cluster"), result_),
        workloads_(make_workloads()),
        operator_(cluster_, random_.split("operator")),
        faults_(cluster_, random_.split("faults"), kind_ == Kind::damaged_disks) {
    cluster_.on_range_changed = [this](const Server& server) { faults_.on_change(server); };
    cluster_.on_process_ended = [this](const Server& server) {
      for (const auto& workload : workloads_) {
        workload->on_process_ended(server);
      }
    };
  }

  sim::RunResult carry_out() {
    bootstrap();
    work();
    await("a leader", kTimeForLeaders, 0, [this] { return missing_leader(cluster_); });
    for (const auto& workload : workloads_) {
      await("an answer", kTimeForLeaders, 0, [&] { return workload->any_open_request(); });
      await("the cleaning", kTimeToConverge, 0, [&] { return workload->clean_up(); });
    }
    await("quiescence", kTimeToConverge, times_of(cluster_.settings()).to_stay_converged,
          [this] { return missing_convergence(cluster_); });
    for (Server* server : cluster_.servers(&Server::is_running)) {
      cluster_.audit(*server);
    }
    for (const auto& workload : workloads_) {
      workload->begin_backup();
      const bool has_backup = cluster_.run_until(
          kTimeForLeaders * timeout(), [&] { return workload->has_backup() || (workload->continue_backup(), false); });
      cluster_.check(has_backup ? "" : "V-11: no backup can be taken" + cluster_.describe());
    }
    cluster_.record_event_totals();
    return result_;
  }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }

  [[nodiscard]] std::vector<std::unique_ptr<Workload>> make_workloads() {
    std::vector<std::unique_ptr<Workload>> workloads;
    for (const KeySpaceOptions& options : cluster_.key_space_options()) {
      if (options.kind == KeySpaceKind::raw) {
        workloads.push_back(std::make_unique<Clients>(cluster_, random_.split("clients")));
      } else {
        workloads.push_back(std::make_unique<TransactionClients>(cluster_, random_.split("transactions")));
      }
    }
    return workloads;
  }

  void bootstrap() {
    std::vector<NodeId> initial_members;
    while (initial_members.size() < cluster_.settings().nodes.node_count) {
      initial_members.emplace_back(initial_members.size() + 1);
    }
    for (std::size_t i = 0; i < initial_members.size(); ++i) {
      cluster_.add_server(initial_members, true).directory().disk->behaviour.writes_in_order =
          kind_ != Kind::fixed_servers;
    }
    // A clock's rate must not change while its timers are armed, so the faults begin before the servers.
    faults_.start(kind_ == Kind::missed_split ? Duration() : cluster_.settings().safety_phase);
    if (sim::Random clocks = sim::Random(cluster_.settings().seed).split("wrong clock");
        cluster_.options().kind == KeySpaceKind::transactional && clocks.chance(1, 8)) {
      cluster_.set_clock(cluster_.server(initial_members[clocks.between(0, initial_members.size() - 1)]), kYearInMs);
    }
    for (Server* server : cluster_.servers()) {
      cluster_.start(*server);
    }
  }

  void work() {
    const Duration time = cluster_.settings().safety_phase - times_of(cluster_.settings()).without_clients * timeout();
    const Instant end = cluster_.now() + time;
    for (const auto& workload : workloads_) {
      workload->start(time);
    }
    if (kind_ == Kind::missed_split) {
      cluster_.run_for(4 * timeout());
      operator_.let_voters_miss_split();
    }
    operator_.start(end - cluster_.now());
    audit_later(0);
    if (kind_ == Kind::lost_majority) {
      cluster_.run_for(time * static_cast<int>(random_.between(5, 9)) / 10);
      operator_.lose_two_servers();
    }
    while (kind_ == Kind::changing_servers &&
           !cluster_.run_until(timeout() * static_cast<int>(random_.between(3, 10)),
                               [&] { return cluster_.now() > end; }) &&
           !cluster_.has_failed()) {
      operator_.change_servers();
    }
    cluster_.run_until(cluster_.settings().safety_phase + timeout(), [this] { return faults_.have_ended(); });
  }

  void audit_later(std::uint64_t) {
    if (Server* const server = cluster_.any_server(random_)) {
      cluster_.audit(*server);
    }
    cluster_.schedule(timeout(), Callback<>::to<&RangeRun::audit_later>(this));
  }

  /// Runs until `missing` has returned an empty text for `stays` election timeouts in a row. Fails the run if something
  /// is still missing after `limit` election timeouts.
  void await(const std::string& what, int limit, int stays, const std::function<std::string()>& missing) {
    const Instant end = cluster_.now() + limit * timeout();
    for (Instant since = cluster_.now(); !cluster_.has_failed(); cluster_.run_for(timeout() / 2)) {
      if (const std::string text = missing(); !text.empty()) {
        cluster_.log_event("the run waits for " + what + ": " + text);
        cluster_.check(cluster_.now() < end ? ""
                                            : "V-11: waited in vain for " + what + ": " + text + cluster_.describe());
        since = cluster_.now();
      } else if (cluster_.now() >= since + stays * timeout()) {
        return;
      }
    }
  }

  const Kind kind_;
  sim::Random random_;
  sim::RunResult result_;
  Cluster cluster_;
  const std::vector<std::unique_ptr<Workload>> workloads_;
  Operator operator_;
  sim::FleetFaults faults_;
};

sim::RunSettings draw_settings(sim::Services services, std::uint64_t seed, consensus::CoreFactory factory) {
  sim::RunSettings settings = sim::default_settings(seed, std::move(factory));
  sim::Random random = sim::Random(seed).split("ranges");
  sim::NodeSettings& nodes = settings.nodes;
  const Duration timeout = nodes.core.election_timeout;
  settings.services = services;
  settings.carry_out = [](const sim::RunSettings& given) { return RangeRun(given).carry_out(); };
  settings.safety_phase = times_of(settings).with_faults * timeout;
  settings.workload.clients = 3;
  const Kind kind = kind_of(settings);
  nodes.node_count =
      static_cast<std::uint32_t>(random.between(kind == Kind::lost_majority || kind == Kind::missed_split ? 5 : 3, 6));
  nodes.weights.clear();
  nodes.core.quorum_sizes = {};
  nodes.service.request_timeout = timeout * static_cast<int>(random.between(2, 7));
  nodes.log_tail_entries = random.between(0, 20);
  nodes.engine_flush_interval = random.chance(1, 3) ? 20 * timeout : nodes.engine_flush_interval;
  nodes.snapshots.chunk_bytes = random.between(50, 1000);
  nodes.scrub_interval = {};
  if (kind == Kind::missed_split) {
    nodes.log_tail_entries = 0;
    nodes.engine_flush_interval = timeout / 4;
  }
  return settings;
}

}  // namespace

sim::RunSettings range_settings(std::uint64_t seed, consensus::CoreFactory factory) {
  return draw_settings(sim::Services::ranges, seed, std::move(factory));
}

sim::RunSettings transaction_settings(std::uint64_t seed, consensus::CoreFactory factory) {
  sim::RunSettings settings = draw_settings(sim::Services::transactions, seed, std::move(factory));
  sim::Random random = sim::Random(seed).split("servers");
  settings.nodes.node_count = static_cast<std::uint32_t>(random.between(3, random.chance(1, 5) ? 5 : 4));
  return settings;
}

}  // namespace quorate::ranges::simulated
