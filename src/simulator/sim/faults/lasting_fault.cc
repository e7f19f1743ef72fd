#include "simulator/sim/faults/lasting_fault.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "consensus/quorum/quorum.h"
#include "group/conditions/condition_monitor.h"
#include "simulator/sim/faults/serving_check.h"

namespace quorate::sim {
namespace {

// In election timeouts.
constexpr int kTimeToSettle = 300;
constexpr int kRounds = 9;
constexpr int kTimeOfARound = 5;
constexpr int kTimeToServe = 15;

constexpr std::uint64_t kMiB = 1U << 20;
// The free space of a disk with a reserve of 2 GiB.
constexpr std::uint64_t kFullBytes = 1000 * kMiB;
constexpr std::uint64_t kExhaustedBytes = 100 * kMiB;

using Servers = std::set<std::uint32_t>;  ///< host numbers

class LastingFault {
 public:
  LastingFault(Cluster& cluster, Random random, const std::vector<TryAccess>& products)
      : cluster_(cluster), random_(random), products_(products) {
    for (const Server* server : cluster.servers()) {
      all_.insert(server->number());
    }
  }

  void run() {
    const auto uses_detours = [](const Server* one) {
      return one->is_member() && one->node().options().host.mesh.uses_detours;
    };
    // After several earlier transfers, the next one may wait for longer than the fault lasts.
    const auto backs_off = [](const Server* one) {
      const group::ConditionMonitor& conditions = one->host().conditions();
      return std::max(conditions.move_penalty(group::MoveReason::disk),
                      conditions.move_penalty(group::MoveReason::links)) > group::kPenaltyOfAMove;
    };
    if (all_.size() < 3 || !std::ranges::all_of(cluster_.servers(), uses_detours)) {
      return;
    }
    if (!settle() || std::ranges::any_of(cluster_.servers(), backs_off)) {
      return;
    }
    groups_ = permanent_groups(server(*all_.begin()));
    Server* const leader = cluster_.leader_of(groups_.front());
    Server& victim = leader != nullptr && random_.chance(3, 4) ? *leader : *cluster_.any(random_);
    serving_.emplace(cluster_, victim);
    switch (random_.between(0, leader == nullptr ? 0 : 11)) {
      case 0:
      case 1:
      case 2: cut_links(); break;
      case 3: slow_down(victim); break;
      case 4: slow_down_each_leader(); break;
      case 5: hang_disk(victim); break;
      case 6: fill_disk(victim); break;
      case 7: hang_engine(victim); break;
      case 8: stall_all_engines(); break;
      case 9:
        what_ = "repeated elections";
        for (ClusterObserver* observer : cluster_.observers) {
          observer->repeat_elections(random_.split("elections"));
        }
        break;
      case 10: stall_all_disks(victim); break;
      default: fill_all_disks();
    }
    cluster_.log_event("the lasting fault is repaired");
    cluster_.network().heal_all();
    for (Server* one : cluster_.servers()) {
      one->disk().behaviour.free_bytes.reset();
      one->disk().behaviour.free_inodes.reset();
      one->set_engine({});
    }
    what_ += ", after its repair";
    is_connected_ = true;
    if (settle()) {
      for (const std::uint32_t host : all_) {
        report_serving(serving_->check_serves(server(host)));
      }
      require(all_, Access::write, AccessResult::served);
      if (random_.chance(1, 3)) {
        restart_at_new_addresses();
      }
    }
  }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }
  /// A random time, in hundredths of the election timeout.
  [[nodiscard]] Duration hundredths(std::uint64_t low, std::uint64_t high) {
    return timeout() * static_cast<Duration::rep>(random_.between(low, high)) / 100;
  }
  [[nodiscard]] Server& server(std::uint32_t host) const { return cluster_.server(host); }
  [[nodiscard]] Servers all_but(const Server& one) const {
    Servers others = all_;
    others.erase(one.number());
    return others;
  }
  void begin(std::string what, std::string_view trace_point) {
    what_ = std::move(what);
    cluster_.log_event("a lasting fault: " + what_);
    cluster_.trace({trace_point});
  }
  void fail(const std::string& violation) {
    cluster_.fail("V-11: with " + what_ + ", " + violation + cluster_.describe());
  }
  void report_serving(const std::string& violation) {
    if (!violation.empty()) {
      cluster_.fail("V-13: with " + what_ + ", " + violation + cluster_.describe());
    }
  }

  /// Waits until all links are direct, and no member remembers earlier trouble.
  bool settle() {
    const auto is_settled = [this](const Server* one) {
      const group::NodeCondition& own = one->host().conditions().own();
      const auto is_direct = [](const peer::LinkStatus& link) { return link.up && link.relay.is_none(); };
      return !own.has_disk_trouble() && !own.is_slow && !own.move_pause.is_active &&
             std::cmp_equal(std::ranges::count_if(one->host().links(), is_direct), all_.size() - 1);
    };
    for (int i = 0; !cluster_.has_failed(); ++i, cluster_.run_for(timeout())) {
      if (!std::ranges::all_of(cluster_.servers(), &Server::is_member)) {
        return false;
      }
      if (std::ranges::all_of(cluster_.servers(), is_settled)) {
        return true;
      }
      // The pause between leader moves doubles with each one, so earlier faults may have made it too long to wait for.
      const auto has_long_pause = [](const Server* one) {
        const group::MovePause& pause = one->host().conditions().own().move_pause;
        return pause.is_active && std::cmp_greater(pause.ticks, kTimeToSettle);
      };
      if (std::ranges::any_of(cluster_.servers(), has_long_pause)) {
        return false;
      }
      if (i == kTimeToSettle) {
        fail("a detour or a node's trouble does not end");
      }
    }
    return false;
  }

  // ---- the faults

  void cut_links() {
    std::string text = "cut links";
    std::map<std::uint32_t, Servers> neighbours;
    const std::uint64_t percent = random_.between(20, 60);
    for (const std::uint32_t one : all_) {
      neighbours[one].insert(one);
      for (auto other = all_.upper_bound(one); other != all_.end(); ++other) {
        if (random_.chance(percent, 100)) {
          text += " n" + std::to_string(one) + "-n" + std::to_string(*other);
          cut(one, *other);
        } else {
          neighbours[one].insert(*other);
          neighbours[*other].insert(one);
        }
      }
    }
    begin(text, "sim.lasting_cut");
    const auto widen = [&neighbours](Servers some) {
      for (const std::uint32_t one : Servers(some)) {
        some.insert(neighbours[one].begin(), neighbours[one].end());
      }
      return some;
    };
    Servers served;
    for (const std::uint32_t centre : all_) {
      const Servers reached = widen(neighbours[centre]);
      is_connected_ = is_connected_ && reached == all_;
      if (!is_quorum(reached)) {
        continue;
      }
      if (!cluster_.settings().factory.keeps_log()) {
        served.insert(centre);
      } else if (reached == widen(reached) && is_voter(server(centre))) {
        served = reached;
      }
    }
    keep(served, 5);
    check_detours(neighbours);
    require_all_accesses(served);
    for (const std::uint32_t target : all_) {
      const auto is_left_with_quorum = [&](std::uint32_t centre) {
        Servers reached = neighbours[centre];
        reached.erase(target);
        reached = widen(reached);
        reached.erase(target);
        return is_quorum(reached);
      };
      if (std::ranges::none_of(all_but(server(target)), is_left_with_quorum)) {
        require_stop_refused(server(target));
      }
    }
  }

  void cut(std::uint32_t one, std::uint32_t other) {
    const auto how = random_.chance(1, 2) ? &Network::block : &Network::blackhole;
    const std::uint64_t directions = random_.between(0, 3);
    if (directions != 0) {
      (cluster_.network().*how)(one, other);
    }
    if (directions != 1) {
      (cluster_.network().*how)(other, one);
    }
  }

  void slow_down(Server& victim) {
    if (random_.chance(1, 2)) {
      begin("slow links of " + victim.name(), "sim.lasting_slow_links");
      cluster_.network().delay(victim.number(), timeout() / 6);
    } else {
      begin(victim.name() + " starved of CPU", "sim.lasting_starvation");
      victim.starvation = {.pause = timeout() * 45 / 100, .run = timeout() / 50};
    }
    keep(all_, 5);
    if (victim.node().options().host.leader_priority && is_quorum(all_but(victim))) {
      require_no_leader_on(victim);
    }
    require_all_accesses(all_);
    victim.starvation = {};
  }

  void slow_down_each_leader() {
    begin("slow links of each leader", "sim.lasting_slow_leader");
    // One move for speed, and one back for priority. A move to a preferred member may also be due from before.
    keep(all_, is_move_due() ? 3 : 2, [this] {
      if (const Server* const leader = cluster_.leader_of(groups_.front())) {
        cluster_.network().heal_all();
        cluster_.network().delay(leader->number(), timeout() / 6);
      }
    });
    require_all_accesses(all_);
  }

  void hang_disk(Server& victim) {
    begin("a hung disk on " + victim.name(), "sim.lasting_hung_disk");
    const Duration time = (kRounds * kTimeOfARound + 4 * kTimeToServe) * timeout();
    const Instant end = cluster_.now() + time;
    victim.disk().hang(time);
    if (const Servers others = all_but(victim); is_quorum(others)) {
      // A node that writes nothing cannot notice the fault.
      std::optional<Instant> first_write;
      keep(others, 3, [&] {
        if (!first_write && victim.host().conditions().own().write_stall > Duration()) {
          first_write = cluster_.now();
        }
      });
      if (cluster_.now() < end && first_write && cluster_.now() - *first_write >= kTimeToServe * timeout()) {
        require_no_leader_on(victim);
      }
      require_all_accesses(others);
    }
    cluster_.run_for(std::max(end - cluster_.now(), Duration()));
  }

  /// The disk of `first` stalls a moment before the others, so at times it alone has a write outstanding.
  void stall_all_disks(Server& first) {
    cluster_.run_for(kTimeToServe * timeout());
    if (is_move_due()) {
      return;
    }
    begin("stalls of all disks", "sim.lasting_stalled_disks");
    const auto terms = [this] {
      std::vector<Term> all;
      for (const GroupId group : groups_) {
        all.push_back(cluster_.leader_of(group) == nullptr ? Term()
                                                           : cluster_.leader_of(group)->host().status(group).term);
      }
      return all;
    };
    const std::vector<Term> before = terms();
    const auto write = [this] {
      for (const TryAccess& product : products_) {
        product(*cluster_.any(random_), Access::erase, is_connected_);
      }
    };
    for (int round = 0; round < 3 && !cluster_.has_failed(); ++round) {
      stall_end_ = cluster_.now() + hundredths(100, 790);
      for (Server* one : cluster_.servers()) {
        cluster_.schedule(one == &first ? Duration() : hundredths(0, 8),
                          Callback<>::to<&LastingFault::on_stall_due>(this, one->number()));
      }
      write();
      for (const bool keeps_writing = random_.chance(1, 2);
           keeps_writing && cluster_.now() < stall_end_ && !cluster_.has_failed();) {
        cluster_.run_for(hundredths(1, 50));
        write();
      }
      cluster_.run_for(std::max(stall_end_ - cluster_.now(), Duration()) + kTimeOfARound * timeout());
      if (terms() != before) {
        fail("a leader has moved");
      }
    }
  }

  void on_stall_due(std::uint64_t host) {
    server(static_cast<std::uint32_t>(host)).disk().hang(stall_end_ - cluster_.now() + hundredths(0, 8));
  }

  void hang_engine(Server& victim) {
    const auto stall_of = [](const Server* one) { return one->host().conditions().own().engine_stall; };
    cluster_.run_for(group::ConditionMonitor::kTicksToRecover * timeout());  // earlier stalls are forgotten
    const bool are_reads = random_.chance(1, 3);
    begin((are_reads ? "hung reads on " : "a hung engine on ") + victim.name(), "sim.lasting_hung_engine");
    const Duration time = (kRounds * kTimeOfARound + 2 * kTimeToServe) * timeout();
    const Instant end = cluster_.now() + time;
    using Behaviour = env::MemoryStoreBehaviour;
    victim.set_engine(are_reads
                          ? Behaviour{.pending_per_million = 800'000, .reads_hang_until = victim.now() + time}
                          : Behaviour{.stalled = random_.chance(2, 3), .flushes_hang_until = victim.now() + time});
    if (const Servers others = all_but(victim); is_quorum(others)) {
      keep(others, 3);
      // A node that does not use its engine cannot notice the fault.
      if (cluster_.now() < end &&
          stall_of(&victim) >= victim.node().options().host.engine_flush_interval + (kTimeToServe + 8) * timeout()) {
        require_no_leader_on(victim);
        require_all_accesses(others);
      }
    }
    cluster_.run_for(std::max(end - cluster_.now(), Duration()));
  }

  void stall_all_engines() {
    // A disk that hung just before is noticed some ticks later, and then counts as slow until it has recovered.
    cluster_.run_for(2 * group::ConditionMonitor::kTicksToRecover * timeout());
    begin("stalled engines on all servers", "sim.lasting_stalled_engines");
    for (Server* one : cluster_.servers()) {
      one->set_engine({.stalled = true, .accepts_small_writes = random_.chance(1, 2)});
      cluster_.run_for(timeout() / 2);
    }
    keep({}, 2, [this] {
      if (const Server* const one = cluster_.any(random_); one->host().conditions().own().has_slow_disk) {
        fail(one->name() + " gives way");
      }
    });
  }

  void fill_disk(Server& victim) {
    const bool is_exhausted = random_.chance(2, 3);
    begin((is_exhausted ? "an exhausted disk on " : "a full disk on ") + victim.name(), "sim.lasting_full_disk");
    victim.disk().behaviour.free_bytes = is_exhausted ? kExhaustedBytes : kFullBytes;
    const Servers others = all_but(victim);
    if (!is_quorum(others)) {
      return;
    }
    keep(others, 3);
    require_no_leader_on(victim);
    const std::vector<LogIndex> before = log_ends(victim);
    require_all_accesses(is_exhausted ? others : all_);
    if (is_exhausted && log_ends(victim) != before) {
      fail("its log still grows");
    }
    Servers rest = others;
    rest.erase(rest.begin());
    if (!is_quorum(rest)) {
      require_stop_refused(server(*others.begin()));
    }
  }

  void fill_all_disks() {
    begin("full disks on all servers", "sim.lasting_full_disks");
    const std::uint64_t free_bytes = random_.chance(1, 2) ? kExhaustedBytes : kFullBytes;
    for (Server* one : cluster_.servers()) {
      one->disk().behaviour.free_bytes = free_bytes;
      if (random_.chance(1, 3)) {
        cluster_.log_event(one->name() + " lacks inodes instead of bytes");
        one->disk().behaviour.free_inodes = free_bytes == kExhaustedBytes ? 0 : 500;
      }
    }
    cluster_.run_for(kTimeOfARound * timeout());
    require(all_, Access::write, AccessResult::no_space);
    require(all_, Access::erase, AccessResult::served);
    require(all_, Access::read, AccessResult::served);
  }

  /// A rolling restart, during which no name is updated. The last member then knows no valid address, and nobody knows
  /// its own. The others must serve without it.
  void restart_at_new_addresses() {
    begin("restarts at new addresses, and stale names", "sim.lasting_stale_names");
    Server& last = *cluster_.any(random_);
    const Servers others = all_but(last);
    const auto restart = [this](Server& one) {
      cluster_.end(one, false);
      cluster_.network().move(one.number(), std::chrono::hours(24));
      cluster_.start(one);
    };
    for (const std::uint32_t host : others) {
      restart(server(host));
      require_links(all_);
      require({host}, Access::write, AccessResult::served);
    }
    restart(last);
    cluster_.run_for(timeout());
    require_links(others);
    is_connected_ = false;
    if (is_quorum(others)) {
      require_all_accesses(others);
    }
    cluster_.network().update_names();
    is_connected_ = true;
    if (settle()) {
      require(all_, Access::write, AccessResult::served);
    }
  }

  // ---- the checks

  /// True if a group has no leader, or one with less than the highest priority.
  [[nodiscard]] bool is_move_due() const {
    const auto priority_of = [](const Server* one) { return one->host().conditions().own().leader_priority; };
    const std::uint32_t highest = priority_of(std::ranges::max(cluster_.servers(), {}, priority_of));
    return std::ranges::any_of(groups_, [&](GroupId group) {
      return cluster_.leader_of(group) == nullptr || priority_of(cluster_.leader_of(group)) < highest;
    });
  }

  [[nodiscard]] bool is_voter(const Server& one) const {
    return std::ranges::all_of(groups_,
                               [&](GroupId group) { return one.host().status(group).membership.is_voter(one.id()); });
  }

  /// A member that is cut off may not know that it was replaced as a voter, so this asks the one that has committed
  /// most.
  [[nodiscard]] consensus::Membership membership_of(GroupId group) const {
    const auto commit_of = [group](const Server* one) { return one->host().status(group).commit; };
    return std::ranges::max(cluster_.members(), {}, commit_of)->host().status(group).membership;
  }

  /// With flexible quorums, an election may need all voters.
  [[nodiscard]] bool is_quorum(const Servers& some) const {
    const auto is_there = [&](NodeId node) { return some.contains(cluster_.server(node).number()); };
    const auto has_quorum = [&](GroupId group) {
      const consensus::Membership members = membership_of(group);
      return quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, is_there);
    };
    return some == all_ ||
           (cluster_.settings().core.quorum_sizes.are_majorities() && std::ranges::all_of(groups_, has_quorum));
  }

  [[nodiscard]] std::vector<LogIndex> log_ends(const Server& one) const {
    std::vector<LogIndex> ends;
    for (const GroupId group : groups_) {
      ends.push_back(one.host().status(group).last);
    }
    return ends;
  }

  /// Lets the fault last, with a few writes through `writers`. Each group may change its leader `max_changes` times.
  void keep(const Servers& writers, int max_changes, const std::function<void()>& step = [] {}) {
    std::map<GroupId, std::pair<const Server*, int>> leaders;
    const Instant end = cluster_.now() + kRounds * kTimeOfARound * timeout();
    for (int tick = 0; cluster_.now() < end && !cluster_.has_failed(); ++tick, cluster_.run_for(timeout())) {
      step();
      serving_->keep_clients_alive();
      for (const GroupId group : groups_) {
        const Server* const leader = cluster_.leader_of(group);
        auto& [last, changes] = leaders.try_emplace(group, leader, 0).first->second;
        if (leader != nullptr && std::exchange(last, leader) != leader && ++changes > max_changes) {
          fail("group " + std::to_string(group.value()) + " changes its leader again and again");
        }
      }
      if (tick % kTimeOfARound == 0 && !writers.empty()) {
        const auto offset = static_cast<std::ptrdiff_t>(random_.between(0, writers.size() - 1));
        for (const TryAccess& product : products_) {
          product(server(*std::next(writers.begin(), offset)), Access::erase, is_connected_);
        }
        if (tick == 2 * kTimeOfARound) {  // a leader with the fault has usually given way
          require_no_frozen_clients(writers);
        }
      }
    }
  }

  void check_detours(const std::map<std::uint32_t, Servers>& neighbours) {
    for (const std::uint32_t one : all_) {
      for (const peer::LinkStatus& link : server(one).host().links()) {
        const Servers* const of_relay =
            link.relay.is_none() ? nullptr : &neighbours.at(cluster_.server(link.relay).number());
        if (of_relay != nullptr &&
            !(of_relay->contains(one) && of_relay->contains(cluster_.server(link.node).number()))) {
          fail("a detour of " + server(one).name() + " runs over another detour");
        }
      }
    }
  }

  void require_links(const Servers& members) {
    for (const std::uint32_t one : members) {
      for (const std::uint32_t other : members) {
        const auto is_linked = [&] { return one == other || server(one).is_linked_to(server(other)); };
        if (!cluster_.run_until(kTimeToServe * timeout(), is_linked)) {
          fail(server(one).name() + " does not find " + server(other).name());
        }
      }
    }
  }

  /// Call it if is_quorum() denies that the others can serve without `target`. That is exact only for majorities.
  void require_stop_refused(const Server& target) {
    if (!cluster_.settings().core.quorum_sizes.are_majorities() || cluster_.has_failed()) {
      return;
    }
    const auto blocker = std::make_shared<std::optional<std::string>>();
    target.node().check_stop(target.id(), [blocker](const std::string& found) { *blocker = found; });
    cluster_.run_until(4 * timeout(), [&] { return blocker->has_value(); });
    if (*blocker == "" && is_voter(target)) {
      fail(target.name() + " is called safe to stop");
    }
  }

  void require_no_leader_on(const Server& victim) {
    for (const GroupId group : victim.host().groups()) {
      const consensus::CoreStatus status = victim.host().status(group);
      if (status.role == consensus::Role::leader && status.membership.voters.size() >= 3) {
        fail(victim.name() + " still leads group " + std::to_string(group.value()));
      }
    }
  }

  void require_all_accesses(const Servers& members) {
    require(members, Access::write, AccessResult::served);
    require(members, Access::read, AccessResult::served);
    require_no_frozen_clients(members);
  }

  void require_no_frozen_clients(const Servers& healthy) {
    std::vector<const Server*> servers;
    for (const std::uint32_t host : healthy) {
      servers.push_back(&server(host));
    }
    for (const std::uint32_t host : is_connected_ ? all_ : healthy) {
      report_serving(serving_->check_no_frozen_client(server(host), servers));
    }
  }

  void require(const Servers& members, Access access, AccessResult wanted) {
    constexpr std::string_view kAccessNames[] = {"a write", "a deletion", "a read"};
    for (const TryAccess& product : products_) {
      for (const std::uint32_t host : members) {
        const Instant limit = cluster_.now() + kTimeToServe * timeout();
        while (!cluster_.has_failed()) {
          const AccessResult result = product(server(host), access, is_connected_);
          if (result == wanted || result == AccessResult::not_promised) {
            break;
          }
          if (cluster_.now() >= limit) {
            fail(std::string(kAccessNames[std::to_underlying(access)]) + " through " + server(host).name() +
                 (wanted == AccessResult::served ? " is not served" : " is not refused for lack of space"));
          }
          cluster_.run_for(timeout());
        }
      }
    }
  }

  Cluster& cluster_;
  Random random_;
  const std::vector<TryAccess>& products_;
  Servers all_;
  std::vector<GroupId> groups_;  ///< those that are not ranges
  std::string what_ = "no fault";
  bool is_connected_ = true;
  Instant stall_end_;
  std::optional<ServingCheck> serving_;
};

}  // namespace

void run_lasting_fault(Cluster& cluster, Random random, const std::vector<TryAccess>& products) {
  LastingFault(cluster, random, products).run();
}

}  // namespace quorate::sim
