// Measures how the costs of ranges grow with the cluster: real nodes on the simulated cluster, with the server's
// timeouts and without random faults. Times are virtual, except for CPU times.
//
//     range_scale NODES RANGES          ends with the loss of one node
//     range_scale NODES RANGES zone     has three zones, and ends with the loss of one
//
// Prints one "name value" line for each figure; `./dev bench ranges --row scale` makes a table of them.

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <set>

#include <sys/resource.h>

#include "consensus/protocols/protocols.h"
#include "ranges/sim/key_space_service.h"

namespace quorate::ranges::simulated {
namespace {

using namespace std::chrono_literals;

constexpr Duration kDeadAfter = 10s;
constexpr Duration kIdleTime = 14s;
constexpr Duration kCalmTime = 5s;  ///< without a step, until balancing counts as ended
constexpr std::size_t kFirstRangesPerNode = 10;
constexpr std::uint64_t kZones = 3;
constexpr std::size_t kMaxKeys = 1000;  ///< written before a zone is lost, and read afterwards

double seconds_of(Duration span) { return std::chrono::duration<double>(span).count(); }
double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
void report(std::string_view name, double value) { std::cout << name << ' ' << value << std::endl; }

std::uint64_t zone_of(NodeId node) { return node.value() % kZones; }
std::string key_at(std::size_t part) { return std::to_string(1'000'000'000 + part); }

/// A server with gossip, detours and the adaptive timeout, as `quorate serve` has them. Appends are not deferred.
class DefaultDaemon final : public sim::Daemon {
 public:
  using Daemon::Daemon;

 private:
  [[nodiscard]] node::NodeOptions options_for(const cluster::Opening& opening) override {
    node::NodeOptions options = Daemon::options_for(opening);
    options.host.mesh.gossips = options.host.mesh.uses_detours = options.host.mesh.suspects_early = true;
    options.host.mesh.checks_history = true;
    options.host.leader_priority = 1;
    return options;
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
  ScaleRun(std::uint32_t nodes, bool has_zones) : cluster_(settings_of(nodes), sim::Random(1), result_) {
    cluster_.services.emplace_back([has_zones](Server& server, node::Node& node) {
      KeySpaceOptions options{
          .cores = node.options().cores, .address = server.name() + ":1", .dead_after = kDeadAfter, .cold_after = 100h};
      options.zone = has_zones ? "zone" + std::to_string(zone_of(server.id())) : "";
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

  /// Switches off the zone with the leader of the range table, so every range loses a replica. Fails unless all ranges
  /// get three replicas in the two other zones, balancing ends, and no key is lost.
  void measure_lost_zone() {
    const std::size_t ranges = observer().range_table().ranges.size();
    access_keys(ranges, [](const Buffer& key) { return Put{{{key, key}}}; });
    const std::uint64_t zone = zone_of(cluster_.leader_of(range_table_group(KeySpaceKind::raw))->id());
    const auto is_lost = [zone](NodeId node) { return zone_of(node) == zone; };
    const Instant lost_at = cluster_.now();
    for (Server* server : cluster_.servers([&](const Server& one) { return is_lost(one.id()); })) {
      for (const Server* other : cluster_.servers()) {  // so that no peer sees its connection close
        cluster_.network().block(server->number(), other->number());
        cluster_.network().block(other->number(), server->number());
      }
      cluster_.lose(*server);
    }
    const auto survivors = static_cast<double>(cluster_.members().size());
    const double cpu_before = cpu_seconds();
    const Traffic before = traffic();
    report("lost_nodes", cluster_.host_count() - survivors);
    await("new leaders", [&] { return leaders() == ranges; });
    report("failover_s", seconds_of(cluster_.now() - lost_at));
    await("the repair", [&] {
      return std::ranges::all_of(observer().range_table().ranges, [&](const auto& entry) {
        const Descriptor& range = entry.second.descriptor;
        return range.is_steady() && range.voters.size() == 3 && std::ranges::none_of(range.voters, is_lost);
      });
    });
    report("repair_s", seconds_of(cluster_.now() - lost_at - kDeadAfter));
    report("repair_mb", (traffic().bytes - before.bytes) / 1e6 / survivors);
    report("repair_cpu_s", (cpu_seconds() - cpu_before) / survivors);
    await_balance(ranges);
    report("balanced_s", seconds_of(cluster_.now() - lost_at - kDeadAfter - kCalmTime));
    check_placement();
    access_keys(ranges, [](const Buffer& key) { return Get{{key}}; });
  }

 private:
  /// Totals since the start. A send is one write to a peer, and carries all messages of a loop iteration.
  struct Traffic {
    double sends = 0;
    double bytes = 0;
    double leader_bytes = 0;  ///< sent by the leader of the range table
  };

  KeySpace& observer() const { return key_space_of(*cluster_.members().front()); }
  void split(KeySpace& key_space, std::size_t first, std::size_t end, std::size_t stride) {
    SplitCommand command;
    for (std::size_t part = first; part < end; part += stride) {
      command.keys.push_back(key_at(part));
    }
    key_space.run_admin_command(std::move(command), Instant::max(),
                                Callback<const Status&>::to<&ScaleRun::on_split>(this));
  }
  void on_split(std::uint64_t, const Status& done) {
    cluster_.check(done ? "" : "a split fails: " + done.error().text);
  }

  /// Sends one request each to evenly spaced ranges. All must succeed, and a read must find its key.
  void access_keys(std::size_t ranges, const std::function<Operation(const Buffer&)>& operation_on) {
    for (std::size_t part = 0; part < ranges; part += 1 + ranges / kMaxKeys) {
      const Descriptor& range = *observer().locate(key_at(part))->descriptor;
      Request request{range.id, range.version, operation_on(Buffer::copy_of(key_at(part)))};
      const std::size_t pairs = request.is_read() ? 1 : 0;
      ++open_requests_;
      observer().route(std::move(request), Instant::max(), ReplyCallback::to<&ScaleRun::on_reply>(this, pairs));
    }
    await("the responses", [&] { return open_requests_ == 0; });
  }
  void on_reply(std::uint64_t pairs, const Reply& reply) {
    --open_requests_;
    cluster_.check(reply.code == ReplyCode::done && reply.pairs.size() == pairs ? "" : "a key is missing");
  }

  void check_placement() {
    for (const auto& [start, entry] : observer().range_table().ranges) {
      std::set<std::uint64_t> zones;
      std::ranges::transform(entry.descriptor.voters, std::inserter(zones, zones.end()), zone_of);
      cluster_.check(zones.size() == kZones - 1 ? "" : "a range does not use both zones");
    }
    const auto replicas_of = [](const Server* member) { return key_space_of(*member).counts().replicas; };
    const auto [fewest, most] = std::ranges::minmax(cluster_.members(), {}, replicas_of);
    report("fewest_replicas", static_cast<double>(replicas_of(fewest)));
    report("most_replicas", static_cast<double>(replicas_of(most)));
  }

  void await(const std::string& what, const std::function<bool()>& done) {
    for (const Instant limit = cluster_.now() + 1h; cluster_.has_failed() || !done(); cluster_.run_for(100ms)) {
      if (cluster_.has_failed() || cluster_.now() > limit) {
        std::cerr << "failed while waiting for " << what << ": " << result_.violation << '\n';
        std::exit(1);
      }
    }
  }

  void await_balance(std::size_t ranges) {
    await("the splits", [&] { return observer().range_table().ranges.size() == ranges; });
    Instant busy_at = cluster_.now();
    await("balance", [&] {
      busy_at = observer().steps().empty() ? busy_at : cluster_.now();
      return cluster_.now() > busy_at + kCalmTime;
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
  std::size_t open_requests_ = 0;
};

}  // namespace
}  // namespace quorate::ranges::simulated

int main(int count, char** words) {
  namespace simulated = quorate::ranges::simulated;
  const bool loses_zone = count == 4 && std::string_view(words[3]) == "zone";
  const int nodes = count == 3 || loses_zone ? std::atoi(words[1]) : 0;
  const int ranges = nodes == 0 ? 0 : std::atoi(words[2]);
  if (nodes < (loses_zone ? 6 : 4) || nodes > 128 || ranges < 1) {
    std::cerr << "usage: range_scale NODES RANGES [zone], with 4 to 128 nodes; zones need 6\n";
    return 2;
  }
  simulated::ScaleRun run(static_cast<std::uint32_t>(nodes), loses_zone);
  run.create(static_cast<std::size_t>(ranges));
  simulated::report("setup_cpu_s", simulated::cpu_seconds());
  run.measure_idle();
  if (loses_zone) {
    run.measure_lost_zone();
  } else {
    run.measure_repair();
  }
  simulated::report("run_cpu_s", simulated::cpu_seconds());
}
