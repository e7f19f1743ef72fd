// Measures how the costs of ranges grow with the cluster: real nodes on the simulated cluster, with the server's
// timeouts and without faults. Times are virtual, except for CPU times.
//
//     range_scale NODES RANGES
//
// Prints one "name value" line for each figure; `./dev bench ranges --row scale` makes a table of them.

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <iostream>

#include <sys/resource.h>

#include "consensus/protocols/protocols.h"
#include "ranges/sim/key_space_service.h"

namespace quorate::ranges::simulated {
namespace {

using namespace std::chrono_literals;

constexpr Duration kDeadAfter = 10s;
constexpr Duration kIdleTime = 14s;
constexpr std::size_t kFirstRangesPerNode = 10;

double seconds_of(Duration span) { return std::chrono::duration<double>(span).count(); }
double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
void report(std::string_view name, double value) { std::cout << name << ' ' << value << std::endl; }

/// A server with gossip, detours and the adaptive timeout, as `quorate serve` has them. Appends are not deferred.
class DefaultDaemon final : public sim::Daemon {
 public:
  using Daemon::Daemon;

 private:
  [[nodiscard]] Status open() override {
    node::NodeOptions options = draw_node_options();
    options.host.mesh.gossips = options.host.mesh.uses_detours = options.host.mesh.suspects_early = true;
    options.host.mesh.checks_history = true;
    options.host.leader_priority = 1;
    QUORATE_TRY(open_node(std::move(options)));
    return node().start();
  }
};

sim::NodeSettings settings_of(std::uint32_t nodes) {
  sim::NodeSettings settings;
  settings.node_count = nodes;
  settings.has_learners = true;
  settings.factory = protocols::find("raft")->cores;
  settings.core.heartbeat_interval = 100ms;
  settings.core.election_timeout = settings.service.election_timeout = 1s;
  settings.engine_write_interval = group::HostConfig().engine_write_interval;
  settings.engine_flush_interval = group::HostConfig().engine_flush_interval;
  settings.log.segment_bytes = 1U << 20;  // the simulated disks are in memory
  return settings;
}

class ScaleRun {
 public:
  explicit ScaleRun(std::uint32_t nodes) : cluster_(settings_of(nodes), sim::Random(1), result_) {
    cluster_.services.emplace_back([](Server& server, node::Node& node) {
      const KeySpaceOptions options{
          .cores = node.options().cores, .address = server.name() + ":1", .dead_after = kDeadAfter, .cold_after = 100h};
      return std::make_unique<KeySpaceService>(node, options, TransactionOptions());
    });
    while (cluster_.host_count() < nodes) {
      cluster_.add<DefaultDaemon>(cluster_.next_identity(cluster_.initial_members(), true));
    }
    cluster_.start_all();
    await("the first range", [&] { return !observer().range_table().ranges.empty(); });
  }
  ~ScaleRun() { cluster_.remove_servers(); }

  /// Balances a few ranges first and splits those, as a growing cluster does. Most replicas then need no move.
  void create(std::size_t ranges) {
    const std::size_t stride = std::max<std::size_t>(ranges / kFirstRangesPerNode / cluster_.host_count(), 1);
    split(observer(), stride, ranges, stride);
    await_balance((ranges + stride - 1) / stride);
    for (std::size_t first = 0; first < ranges && stride > 1; first += stride) {
      Server& server = cluster_.server(1 + first / stride % cluster_.host_count());
      split(key_space_of(server), first + 1, std::min(first + stride, ranges), 1);
    }
    await_balance(ranges);
  }

  void measure_idle() {
    const Traffic before = traffic();
    const double cpu_before = cpu_seconds();
    cluster_.run_for(kIdleTime);
    const double node_seconds = seconds_of(kIdleTime) * cluster_.host_count();
    report("idle_core_percent", 100 * (cpu_seconds() - cpu_before) / node_seconds);
    const Traffic after = traffic();
    report("idle_sends_per_second", (after.sends - before.sends) / node_seconds);
    report("idle_kb_per_second", (after.bytes - before.bytes) / 1e3 / node_seconds);
    report("leader_idle_kb_per_second", (after.leader_bytes - before.leader_bytes) / 1e3 / seconds_of(kIdleTime));
    rusage usage{};
    getrusage(RUSAGE_SELF, &usage);
    report("memory_mb", static_cast<double>(usage.ru_maxrss) / 1e3 / cluster_.host_count());
    report("idle_plan_ms", planning_ms());
  }

  /// Switches off the last server, which is a learner of the range table if the cluster has any.
  void measure_repair() {
    Server& victim = cluster_.server(cluster_.host_count());
    const NodeId lost = victim.id();
    report("lost_replicas", static_cast<double>(key_space_of(victim).counts().replicas));
    const Instant lost_at = cluster_.now();
    cluster_.lose(victim);
    await("new leaders", [&] { return leaders() == observer().range_table().ranges.size(); });
    report("failover_s", seconds_of(cluster_.now() - lost_at));
    await("the node's death", [&] { return observer().nodes().back().health == NodeView::Health::dead; });
    const Instant dead_at = cluster_.now();
    const Traffic before = traffic();
    report("repair_plan_ms", planning_ms());
    const auto& entries = observer().range_table().ranges;
    auto unrepaired = entries.begin();  // no entry is removed, because no range merges
    await("the repair", [&] {
      unrepaired = std::find_if(unrepaired, entries.end(),
                                [lost](const auto& entry) { return entry.second.descriptor.has_member(lost); });
      return unrepaired == entries.end();
    });
    report("repair_s", seconds_of(cluster_.now() - dead_at));
    const Traffic after = traffic();
    report("repair_mb", (after.bytes - before.bytes) / 1e6 / (cluster_.host_count() - 1));
    report("leader_repair_mb", (after.leader_bytes - before.leader_bytes) / 1e6);
  }

 private:
  /// Totals since the start. A send is one write to a peer, and carries all messages of a loop iteration.
  struct Traffic {
    double sends = 0;
    double bytes = 0;
    double leader_bytes = 0;  ///< sent by the leader of the range table
  };

  KeySpace& observer() const { return key_space_of(cluster_.server(1)); }
  void split(KeySpace& key_space, std::size_t first, std::size_t end, std::size_t stride) {
    SplitCommand command;
    for (std::size_t part = first; part < end; part += stride) {
      command.keys.push_back(std::to_string(1'000'000'000 + part));
    }
    key_space.run_admin_command(std::move(command), Instant::max(),
                                Callback<const Status&>::to<&ScaleRun::on_split>(this));
  }
  void on_split(std::uint64_t, const Status& done) {
    cluster_.check(done ? "" : "a split fails: " + done.error().text);
  }

  void await(const std::string& what, const std::function<bool()>& done) {
    for (const Instant limit = cluster_.now() + 1h; !done(); cluster_.run_for(100ms)) {
      if (cluster_.has_failed() || cluster_.now() > limit) {
        std::cerr << "waited in vain for " << what << ": " << result_.violation << '\n';
        std::exit(1);
      }
    }
  }

  void await_balance(std::size_t ranges) {
    await("the splits", [&] { return observer().range_table().ranges.size() == ranges; });
    Instant busy_at = cluster_.now();
    await("balance", [&] {
      busy_at = observer().steps().empty() ? busy_at : cluster_.now();
      return cluster_.now() > busy_at + 5s;
    });
  }

  std::size_t leaders() const {
    std::size_t count = 0;
    for (const Server* member : cluster_.members()) {
      count += key_space_of(*member).counts().leaders;
    }
    return count;
  }

  Traffic traffic() {
    Traffic sum{.sends = static_cast<double>(cluster_.network().counters.chunks)};
    const Server* const leader = cluster_.leader_of(range_table_group(KeySpaceKind::raw));
    for (const Server* member : cluster_.members()) {
      for (const peer::LinkStatus& link : member->host().links()) {
        sum.bytes += static_cast<double>(link.sent_bytes);
        sum.leader_bytes += member == leader ? static_cast<double>(link.sent_bytes) : 0;
      }
    }
    return sum;
  }

  /// The CPU time of one plan, including the collection of its input.
  double planning_ms() const {
    const double before = cpu_seconds();
    std::ignore = plan(observer().nodes(), observer().ranges(), {}, observer().options().placement);
    return 1e3 * (cpu_seconds() - before);
  }

  sim::RunResult result_;
  Cluster cluster_;
};

}  // namespace
}  // namespace quorate::ranges::simulated

int main(int count, char** words) {
  const int nodes = count == 3 ? std::atoi(words[1]) : 0;
  const int ranges = count == 3 ? std::atoi(words[2]) : 0;
  if (nodes < 4 || ranges < 1) {
    std::cerr << "usage: range_scale NODES RANGES, with at least 4 nodes\n";
    return 2;
  }
  quorate::ranges::simulated::ScaleRun run(static_cast<std::uint32_t>(nodes));
  run.create(static_cast<std::size_t>(ranges));
  run.measure_idle();
  run.measure_repair();
}
