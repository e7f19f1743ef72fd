#include "ranges/sim/run/balancing.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "ranges/sim/event_text.h"
#include "ranges/sim/range_observer.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::uint32_t kZoneCount = 3;  ///< as RangeObserver assigns them
constexpr std::uint32_t kServersBeforeGrowth = 3;
// In election timeouts.
constexpr int kTimeToBalance = 200;
constexpr int kTimeToStayBalanced = 20;
// Per election timeout.
constexpr int kColdPuts = 10;
constexpr int kHotPuts = 60;

struct BalancingPlan {
  explicit BalancingPlan(sim::Random random)
      : has_zones(random.chance(1, 2)),
        servers(has_zones ? 9 : static_cast<std::uint32_t>(random.between(5, 9))),
        cold_ranges(random.between(10, 20)),
        has_hot_interval(random.chance(1, 3)),
        lost_zone(has_zones && random.chance(2, 3) ? std::optional(random.between(0, kZoneCount - 1)) : std::nullopt) {
    // Slow is relative to half of the peers. Each zone also keeps two fast servers, so that every repair has a target.
    for (std::uint64_t zone = 0, count = random.between(0, servers / kZoneCount); zone < count; ++zone) {
      const std::uint64_t later = random.chance(2, 3) ? 0 : random.between(0, servers / kZoneCount - 1);
      slow.emplace(1 + zone + kZoneCount * later);
    }
  }

  bool has_zones;
  std::uint32_t servers;
  std::uint64_t cold_ranges;
  bool has_hot_interval;
  std::optional<std::uint64_t> lost_zone;
  std::set<NodeId> slow;
};

sim::NodeSettings balancing_nodes(const sim::RunSettings& settings, std::uint32_t servers, sim::Random random) {
  sim::NodeSettings nodes;
  nodes.node_count = servers;
  nodes.has_learners = nodes.writes_in_order = true;
  nodes.factory = settings.nodes.factory;
  nodes.core.heartbeat_interval = nodes.service.steady_link_after = std::chrono::milliseconds(20);
  nodes.core.election_timeout = nodes.service.election_timeout = std::chrono::milliseconds(100);
  nodes.service.request_timeout = 6 * nodes.core.election_timeout;
  nodes.log.segment_bytes = 1U << 17;
  do {
    nodes.options_seed = random.next();
  } while (!sim::host_config_of(nodes, 1).mesh.gossips);  // otherwise no peer learns of a slow disk
  return nodes;
}

class BalancingRun {
 public:
  BalancingRun(const sim::RunSettings& settings, sim::Random random, sim::RunResult& result)
      : random_(random),
        plan_(random_.split("plan")),
        cluster_(balancing_nodes(settings, plan_.servers, random_.split("nodes")), random_.split("cluster"), result),
        ranges_(cluster_, {{{.zone = plan_.has_zones ? "zone" : "",
                             .placement = {.merge_max_bytes = 0, .hot_load = 100},
                             .split_load = 150,
                             .dead_after = 10 * timeout()}}}) {
    if (settings.scenario != nullptr) {
      cluster_.narrator = std::make_unique<sim::Narrator>(cluster_.queue(), settings.scenario->print);
    }
    cluster_.observers.push_back(&ranges_);
    cluster_.add_initial_daemons();
    ranges_.observe(cluster_.check_cores(), settings.scenario);
  }
  ~BalancingRun() { cluster_.remove_servers(); }

  void carry_out() {
    cluster_.log_event("a new cluster of " + std::to_string(plan_.servers) + " servers starts, to check balancing");
    cluster_.start_all();
    set_new_servers_draining(true);
    SplitCommand split;
    for (std::uint64_t number = 1; number < plan_.cold_ranges; ++number) {
      split.keys.push_back(cold_key(number));
    }
    order(split);
    slow_down_disks();
    settle("the slow-down", [this] { return misplaced_replica(); });
    set_new_servers_draining(false);
    is_hot_ = plan_.has_hot_interval;
    if (is_hot_) {
      cluster_.trace({"sim.hot_interval"});
    }
    settle("the growth", [this] { return missed_goal(); });
    if (plan_.lost_zone && !cluster_.has_failed()) {
      lose_zone();
      settle("the loss of a zone", [this] { return missed_goal(); });
    }
    for (Server* server : cluster_.members()) {
      ranges_.audit(*server);
    }
  }

 private:
  using Placement = std::map<RangeId, std::vector<NodeId>>;

  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }
  [[nodiscard]] KeySpace& observer() const { return key_space_of(*cluster_.members().front()); }
  [[nodiscard]] std::uint64_t zone_of(NodeId node) const { return plan_.has_zones ? node.value() % kZoneCount : 0; }
  [[nodiscard]] static std::string cold_key(std::uint64_t number) { return "c" + std::to_string(100 + number); }

  // ---- what happens to the cluster

  /// Blocking. Repeats the command until it succeeds.
  void order(const AdminCommand& command) {
    cluster_.retry("give an order", timeout(), [&] {
      outcome_.reset();
      observer().run_admin_command(command, cluster_.members().front()->now() + 20 * timeout(),
                                   Callback<const Status&>::to<&BalancingRun::on_order_ended>(this));
      return cluster_.run_until(30 * timeout(), [this] { return outcome_.has_value(); }) && *outcome_;
    });
  }
  void on_order_ended(std::uint64_t, const Status& status) { outcome_ = status.has_value(); }

  void set_new_servers_draining(bool is_draining) {
    for (std::uint64_t number = kServersBeforeGrowth + 1; number <= plan_.servers; ++number) {
      order(DrainCommand{NodeId(number), is_draining});
    }
  }

  /// A disk counts as slow only once its server has written.
  void slow_down_disks() {
    for (const NodeId node : plan_.slow) {
      sim::DiskBehaviour& disk = cluster_.server(node).disk().behaviour;
      disk.latency_min = disk.latency_max = timeout() * static_cast<int>(random_.between(15, 40)) / 100;
      cluster_.log_event("the disk of " + text_of(node) + " is slow from now on");
      cluster_.trace({"sim.node_slow"});
    }
  }

  void lose_zone() {
    cluster_.log_event("zone " + std::to_string(*plan_.lost_zone) + " is lost");
    cluster_.trace({"sim.zone_lost"});
    for (Server* server :
         cluster_.servers([this](const Server& one) { return zone_of(one.id()) == plan_.lost_zone; })) {
      cluster_.lose(*server);
    }
  }

  void write_for_one_timeout() {
    const int puts = kColdPuts + (is_hot_ ? kHotPuts : 0);
    for (int i = 0; i < puts && !cluster_.has_failed(); ++i) {
      const std::string key = i % (puts / kColdPuts) == 0 ? cold_key(random_.between(0, plan_.cold_ranges - 1))
                                                          : "h" + std::to_string(random_.between(100, 355));
      KeySpace& key_space = key_space_of(*cluster_.any_server(random_));
      if (const std::optional<RangeView> range = key_space.locate(key)) {
        Request request{range->descriptor->id, range->descriptor->version,
                        Put{{{Buffer::copy_of(key), Buffer::copy_of(std::to_string(++puts_))}}}};
        ranges_.checker().allow_repeats(ranges_.checker().on_request(request));
        key_space.route(std::move(request), Instant::max(), ReplyCallback::to<&BalancingRun::on_reply>(this));
      }
      cluster_.run_for(timeout() / puts);
    }
  }
  void on_reply(std::uint64_t, const Reply&) {}

  // ---- the checks. Each returns what is wrong, or an empty text

  /// Keeps up the load until `missing` has returned an empty text for some time, in which no replica has moved.
  template <class Missing>
  void settle(const std::string& change, Missing missing) {
    for (int waited = 0, calm = 0; calm < kTimeToStayBalanced && !cluster_.has_failed(); ++waited) {
      const Placement before = placement();
      write_for_one_timeout();
      const std::string wrong = placement() == before ? missing() : "replicas still move";
      calm = wrong.empty() ? calm + 1 : 0;
      if (!wrong.empty() && waited >= kTimeToBalance) {
        cluster_.fail("V-11: balancing does not converge after " + change + ": " + wrong + cluster_.describe());
      }
    }
  }

  [[nodiscard]] Placement placement() const {
    Placement all;
    for (const RangeState* state : ranges_.present()) {
      all[state->descriptor.id] = state->descriptor.voters;
    }
    return all;
  }

  [[nodiscard]] std::string missed_goal() const {
    for (std::string wrong : {misplaced_replica(), crowded_range(), uneven_counts(), uneven_load()}) {
      if (!wrong.empty()) {
        return wrong;
      }
    }
    return {};
  }

  /// Each range must have three voters that run.
  [[nodiscard]] std::string misplaced_replica() const {
    const auto is_misplaced = [this](NodeId node) { return cluster_.server(node).is_gone; };
    for (const RangeState* state : ranges_.present()) {
      const Descriptor& range = state->descriptor;
      if (range.voters.size() != 3 || !range.is_steady() || std::ranges::any_of(range.voters, is_misplaced)) {
        return "a range has the wrong members: " + text_of(range);
      }
    }
    return {};
  }

  [[nodiscard]] std::string crowded_range() const {
    const auto zones_of = [this](const std::vector<NodeId>& nodes) {
      std::set<std::uint64_t> zones;
      std::ranges::for_each(nodes, [&](NodeId node) { zones.insert(zone_of(node)); });
      return zones.size();
    };
    const std::size_t wanted = plan_.has_zones ? cluster_.servers().size() * kZoneCount / plan_.servers : 1;
    for (const auto& [range, voters] : placement()) {
      if (zones_of(voters) != wanted) {
        return text_of(range) + " does not use all zones";
      }
    }
    return {};
  }

  /// No server may have two replicas more than a fast server of its zone.
  [[nodiscard]] std::string uneven_counts() const {
    std::map<NodeId, std::size_t> counts;
    for (const auto& [range, voters] : placement()) {
      std::ranges::for_each(voters, [&counts](NodeId node) { ++counts[node]; });
    }
    for (const Server* to : cluster_.servers([this](const Server& one) { return !plan_.slow.contains(one.id()); })) {
      for (const Server* from : cluster_.servers()) {
        if (zone_of(from->id()) == zone_of(to->id()) && counts[from->id()] > counts[to->id()] + 1) {
          return text_of(from->id()) + " has " + std::to_string(counts[from->id()]) + " replicas, and " +
                 text_of(to->id()) + " has " + std::to_string(counts[to->id()]);
        }
      }
    }
    return {};
  }

  /// With twice as many fast servers as replicas, the ideal is half of the requests or less.
  [[nodiscard]] std::string uneven_load() const {
    if (!is_hot_ || cluster_.servers().size() < plan_.slow.size() + 6) {
      return {};
    }
    std::map<NodeId, std::uint64_t> loads;
    std::uint64_t all = 0;
    for (const RangeView& view : observer().ranges()) {
      all += view.sustained_load;
      std::ranges::for_each(view.descriptor->voters, [&](NodeId node) { loads[node] += view.sustained_load; });
    }
    for (const auto& [node, load] : loads) {
      if (5 * load > 4 * all) {
        return text_of(node) + " stores " + std::to_string(load) + " of " + std::to_string(all) + " puts a second";
      }
    }
    return {};
  }

  sim::Random random_;
  const BalancingPlan plan_;
  Cluster cluster_;
  RangeObserver ranges_;
  bool is_hot_ = false;
  std::uint64_t puts_ = 0;
  std::optional<bool> outcome_;  ///< of the last order()
};

}  // namespace

void run_balancing(const sim::RunSettings& settings, sim::Random random, sim::RunResult& result) {
  BalancingRun(settings, random, result).carry_out();
}

}  // namespace quorate::ranges::simulated
