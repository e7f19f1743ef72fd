#include "ranges/sim/range_run.h"

#include <array>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/faults.h"
#include "ranges/sim/operator.h"
#include "ranges/sim/settled.h"

namespace quorate::ranges::simulated {
namespace {

// In election timeouts.
constexpr int kTimeWithFaults = 25;
constexpr int kTimeWithoutClients = 4;  // the last faults hit ranges that rest
constexpr int kTimeForLeaders = 40;
constexpr int kTimeToSettle = 150;
constexpr int kTimeToStaySettled = 4;

/// Some faults do not go together. For example, a log whose end is uncertain needs the answers of all voters.
enum class Kind : std::uint8_t {
  fixed_servers,     ///< disks write their sectors in any order
  changing_servers,  ///< servers are added, removed and lost
  damaged_disks,
  lost_majority,
};

Kind kind_of(std::uint64_t seed) {
  const std::uint64_t choice = sim::Random(seed).split("kind").between(0, 19);
  return choice < 8    ? Kind::fixed_servers
         : choice < 15 ? Kind::changing_servers
         : choice < 19 ? Kind::damaged_disks
                       : Kind::lost_majority;
}

KeySpaceOptions draw_options(const sim::RunSettings& settings) {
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
  options.quiet_after = timeout * static_cast<int>(random.between(1, 3));
  options.measure_after = timeout / static_cast<int>(random.between(1, 4));
  options.page_bytes = random.between(40, 600);
  if (kind_of(settings.seed) == Kind::fixed_servers && random.chance(1, 5)) {
    options.placement.replicas = random.chance(1, 2) ? 1 : 5;
  }
  return options;
}

class RangeRun {
 public:
  explicit RangeRun(const sim::RunSettings& settings)
      : kind_(kind_of(settings.seed)),
        random_(sim::Random(settings.seed).split("variant " + std::to_string(settings.variant))),
        cluster_(settings, draw_options(settings), random_.split("cluster"), result_),
        clients_(cluster_, random_.split("clients")),
        operator_(cluster_, random_.split("operator")),
        faults_(cluster_, random_.split("faults"), kind_ == Kind::damaged_disks) {
    cluster_.on_process_ended = [this](const Server& server) { clients_.on_process_ended(server); };
  }

  sim::RunResult carry_out() {
    found();
    work();
    await("a leader", kTimeForLeaders, 0, [this] { return missing_leader(cluster_); });
    await("an answer", kTimeForLeaders, 0, [this] { return clients_.any_open_request(); });
    await("rest", kTimeToSettle, kTimeToStaySettled, [this] { return unsettled(cluster_); });
    for (Server* server : cluster_.servers(&Server::is_running)) {
      cluster_.audit(*server);
    }
    clients_.begin_backup();
    const bool has_backup = cluster_.run_until(
        kTimeForLeaders * timeout(), [this] { return clients_.has_backup() || (clients_.continue_backup(), false); });
    cluster_.check(has_backup ? "" : "V-11: no backup can be taken" + cluster_.describe());
    cluster_.sum_up_events();
    return result_;
  }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }

  void found() {
    std::vector<NodeId> founders;
    while (founders.size() < cluster_.settings().nodes.node_count) {
      founders.emplace_back(founders.size() + 1);
    }
    for (std::size_t i = 0; i < founders.size(); ++i) {
      cluster_.add_server(founders, true).directory().disk->behaviour.writes_in_order = kind_ != Kind::fixed_servers;
    }
    // A clock's rate must not change while its timers are armed, so the faults begin before the servers.
    faults_.start(cluster_.settings().safety_phase);
    for (Server* server : cluster_.servers()) {
      cluster_.start(*server);
    }
  }

  void work() {
    const Duration time = cluster_.settings().safety_phase - kTimeWithoutClients * timeout();
    const Instant end = cluster_.now() + time;
    clients_.start(time);
    operator_.start(time);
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

  /// Waits until nothing has been `missing` for `stays` election timeouts.
  void await(const std::string& what, int limit, int stays, const std::function<std::string()>& missing) {
    const Instant end = cluster_.now() + limit * timeout();
    for (Instant since = cluster_.now(); !cluster_.has_failed(); cluster_.run_for(timeout() / 2)) {
      if (const std::string text = missing(); !text.empty()) {
        cluster_.tell("the run waits for " + what + ": " + text);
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
  Clients clients_;
  Operator operator_;
  Faults faults_;
};

struct Counted {
  std::string_view trace_point;
  std::string_view name;
  std::uint64_t from_runs;  ///< a search of so many runs must have reached it
};
constexpr std::array<Counted, 14> kCounted = {{
    {"sim.split", "splits", 10},
    {"ranges.split_by_size", "by size", 10},
    {"ranges.split_by_load", "by load", 1000},
    {"sim.merge", "merges", 10},
    {"sim.merge_given_up", "merges given up", 1000},
    {"sim.move", "moves", 10},
    {"sim.stale_route", "stale routes", 10},
    {"ranges.replica_returned", "returns of replicas", 100},
    {"sim.birth_replayed", "births replayed", 100},
    {"sim.backup", "backups", 10},
    {"sim.node_added", "nodes added", 100},
    {"sim.node_removed", "nodes removed", 100},
    {"sim.node_lost", "nodes lost", 100},
    {"sim.range_recovered", "ranges recovered", 1000},
}};
constexpr std::uint64_t kRunsForAllFaults = 1000;

}  // namespace

sim::RunSettings range_settings(std::uint64_t seed, consensus::CoreFactory factory) {
  sim::RunSettings settings = sim::default_settings(seed, std::move(factory));
  sim::Random random = sim::Random(seed).split("ranges");
  sim::NodeSettings& nodes = settings.nodes;
  const Duration timeout = nodes.core.election_timeout;
  settings.services = sim::Services::ranges;
  settings.carry_out = [](const sim::RunSettings& given) { return RangeRun(given).carry_out(); };
  settings.safety_phase = kTimeWithFaults * timeout;
  settings.workload.clients = 3;
  nodes.node_count = static_cast<std::uint32_t>(random.between(kind_of(seed) == Kind::lost_majority ? 5 : 3, 6));
  nodes.weights.clear();
  nodes.core.quorum_sizes = {};
  nodes.service.request_timeout = timeout * static_cast<int>(random.between(2, 7));
  nodes.log_tail_entries = random.between(0, 20);
  nodes.engine_flush_interval = random.chance(1, 3) ? 20 * timeout : nodes.engine_flush_interval;
  nodes.snapshots.chunk_bytes = random.between(50, 1000);
  nodes.scrub_interval = {};
  return settings;
}

std::string summary_of(const sim::Search& search) {
  return "ranges: " + join(kCounted, ", ", [&](const Counted& counted) {
           return std::to_string(search.count_of(counted.trace_point)) + " " + std::string(counted.name);
         });
}

std::vector<std::string> untested(const sim::Search& search) {
  std::vector<std::string> missing;
  for (const Counted& counted : kCounted) {
    if (search.runs() >= counted.from_runs && search.count_of(counted.trace_point) == 0) {
      missing.push_back("the trace point " + std::string(counted.trace_point) + " was never reached");
    }
  }
  for (const sim::Fault fault : Faults::kinds()) {
    if (search.runs() >= kRunsForAllFaults && search.count_of(fault) == 0) {
      missing.push_back("the fault " + std::string(sim::fault_name(fault)) + " never happened");
    }
  }
  return missing;
}

}  // namespace quorate::ranges::simulated
