#include "library/sim/run.h"

#include <exception>
#include <functional>
#include <optional>
#include <string>

#include "library/sim/clients.h"
#include "library/sim/operator.h"
#include "library/sim/scratch.h"
#include "library/state/group_number.h"
#include "simulator/sim/faults/rolled_back_disks.h"

namespace quorate::library::simulated {
namespace {

// The lengths of a run's phases, in election timeouts.
constexpr int kTimeWithFaults = 25;
constexpr int kTimeWithFaultsAfterRestore = 8;
constexpr int kTimeToRecover = 400;  // long, because a large state is transferred in many small chunks

/// One cluster, from its bootstrap to its last check.
class ClusterRun {
 public:
  ClusterRun(const Plan& plan, std::deque<StateMachineChecker>& checkers, const v1::Workload& workload,
             const v1::Simulation& options, sim::Random random, sim::RunResult& result)
      : random_(random),
        supervisor_(plan, checkers, scratch_.path, options.on_event, random_.split("cluster"), result),
        operator_(supervisor_, random_.split("operator")) {
    for (v1::GroupNumber group = kGroup; group <= plan.groups; ++group) {
      clients_.emplace_back(supervisor_, group, workload, random_.split("clients"));
    }
    supervisor_.on_process_ends = [this](const Server& server) {
      std::ranges::for_each(clients_, [&server](Clients& some) { some.on_process_ends(server); });
    };
  }

  ~ClusterRun() {
    for (Server* server : cluster_.servers<Server>(&Server::is_running)) {
      cluster_.end(*server, false);  // end the processes before the clients are destroyed
    }
  }

  /// Runs all phases. The cluster is restored from `backup`, or starts empty if that is null.
  void carry_out(const Clients::Backup* backup) {
    found(backup);
    const int time_factor = clients_.size() > 1 ? 2 : 1;
    work(timeout() * (backup == nullptr ? kTimeWithFaults * time_factor : kTimeWithFaultsAfterRestore));
    recover();
    if (const std::optional<std::uint64_t> choice = supervisor_.lasting_choice(); choice && !cluster_.has_failed()) {
      sim::run_lasting_fault(cluster_, sim::Random(*choice), {std::bind_front(&ClusterRun::try_access, this)});
    }
    if (supervisor_.plan().kind == Plan::Kind::changing_members) {
      drill();
    }
    if (supervisor_.plan().ends_with_recovery && !cluster_.has_failed()) {
      lose_majority();
    }
    if (supervisor_.plan().ends_with_deletion && !cluster_.has_failed()) {
      operator_.delete_group(kGroup);
    }
    // The state machine's checks go on, so no write may be lost.
    const bool is_whole = !supervisor_.plan().ends_with_recovery && !supervisor_.plan().ends_with_deletion;
    if (const std::optional<std::uint64_t> choice = supervisor_.rollback_choice(); choice && is_whole) {
      const auto reach_all_disks = [this](sim::Server& member, sim::Access access, bool is_connected) {
        const sim::AccessResult result = try_access(member, access, is_connected);
        cluster_.run_for(timeout());  // a write that only rolled-back disks have is lost by design
        return result;
      };
      sim::roll_back_disks(cluster_, sim::Random(*choice), {reach_all_disks}, false);
    }
    cluster_.record_event_totals();
  }
  void carry_out_on_slow_network() {
    found(nullptr);
    const auto start_write = [this](sim::Server& member, const std::string& value, sim::WriteDone done) {
      clients().start_write(static_cast<Server&>(member), value, std::move(done));
      return group_of(kGroup);
    };
    sim::run_slow_network(cluster_, cluster_.check_cores(), random_.split("slow network"), {start_write});
  }
  [[nodiscard]] const std::optional<Clients::Backup>& last_backup() const { return clients_.front().last_backup(); }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }
  [[nodiscard]] Clients& clients(v1::GroupNumber group = kGroup) { return clients_[group - 1]; }

  void found(const Clients::Backup* backup) {
    const std::vector<v1::detail::Subject>& kinds = supervisor_.checker().kinds();
    if (supervisor_.plan().holds_version && kinds.size() > 1 && backup == nullptr) {
      supervisor_.held_version = kinds.front().type.version;
    }
    const std::vector<NodeId> initial_members = cluster_.initial_members();
    for (std::size_t i = 0; i < initial_members.size() && !cluster_.has_failed(); ++i) {
      Server& server = supervisor_.add_server(initial_members, true);
      if (backup != nullptr) {
        server.kind = kinds.size() - 1;
        server.restore(backup->file);
      }
    }
  }

  void work(Duration time) {
    supervisor_.begin(time);
    std::ranges::for_each(clients_, [time](Clients& some) { some.start(time); });
    while (supervisor_.has_faults() && !cluster_.has_failed()) {
      cluster_.run_until(timeout() * static_cast<int>(random_.between(1, 8)),
                         [this] { return !supervisor_.has_faults(); });
      if (!operator_.upgrade_one() && supervisor_.held_version != 0) {
        operator_.roll_back_one();
      }
      if (supervisor_.plan().kind == Plan::Kind::changing_members && supervisor_.has_faults()) {
        operator_.change_members();
      }
      if (supervisor_.plan().moves_addresses && supervisor_.has_faults() && random_.chance(1, 2)) {
        operator_.move_addresses();
      }
      while (supervisor_.plan().moves_group && supervisor_.has_faults() && random_.chance(2, 3)) {
        operator_.change_groups();
      }
    }
    operator_.place_everywhere();
    while (operator_.upgrade_one()) {
      cluster_.run_for(timeout());
    }
    if (supervisor_.held_version != 0) {
      operator_.release_version();
    }
  }

  void recover() {
    limit_ = cluster_.now() + kTimeToRecover * timeout();
    await_results();
    for (const v1::GroupNumber group : supervisor_.groups) {
      const History& history = supervisor_.checker(group).history();
      const std::uint32_t version = supervisor_.checker().kinds().back().type.version;
      for (Server* server : cluster_.servers<Server>()) {
        retry_until_success(
            *server, group, "a command of version " + std::to_string(version),
            [&] { clients(group).submit_new(*server); },
            [&] { return history.step_at(history.size()).version == version; });
      }
      for (Server* server : cluster_.servers<Server>()) {
        retry_until_success(
            *server, group, "a read, and its vote",
            [&] { clients(group).read(*server, ReadKind::linearizable, /*compares=*/true); },
            [&] { return server->member()->status().is_ready; });
      }
    }
  }

  /// Runs one of three sequences that random faults would rarely produce.
  void drill() {
    const std::vector<Server*> all = cluster_.servers<Server>();
    if (all.size() < 3 || cluster_.has_failed() || random_.chance(1, 3)) {
      return;
    }
    cluster_.run_for(10 * timeout());  // all stalls and restarts end
    if (supervisor_.plan().moves_group) {
      random_.chance(1, 2) ? move_to_slow_host(*all[0], *all[1]) : lose_group(all);
    } else if (all.size() == 4) {
      replace_all_but(*all[0], *all[1], std::span(all).subspan(2));
    }
    operator_.place_everywhere();
    recover();
  }

  void move_to_slow_host(Server& from, Server& to) {
    operator_.place(kGroup, {{from.name()}});
    cluster_.run_for(5 * timeout());
    to.stall(40 * timeout());
    if (random_.chance(1, 2)) {
      supervisor_.take_down(to, false);
    }
    operator_.place(kGroup, {{to.name()}}, /*must_succeed=*/false);
    cluster_.run_for(5 * timeout());
    if (!serves(from) && !serves(to) && !serves(from)) {
      cluster_.fail("LB-10: no member serves a group that moves" + cluster_.describe());
    }
    cluster_.trace({"sim.moved_to_slow_hosts"});
  }

  /// Loses half of two or four voters. Each acknowledged command is then on a survivor's disk, so the recovery must
  /// lose none. One more survivor, a voter or a learner, may have missed the last commands.
  void lose_group(std::span<Server* const> all) {
    const std::size_t half = all.size() >= 5 ? 2 : 1;
    const std::span<Server* const> lost = all.first(half);
    Server& lagging = *all[2];
    v1::Placement hosts;
    for (const Server* const one : all.first(2 * half + 1)) {
      (hosts.voters.size() < 2 * half ? hosts.voters : hosts.learners).push_back(one->name());
    }
    operator_.place(kGroup, hosts);
    clients().start(6 * timeout());
    cluster_.run_for(timeout());
    if (random_.chance(1, 2)) {
      cluster_.end(lagging, /*loses_power=*/true);
    }
    cluster_.run_for(3 * timeout());
    for (Server* const one : lost) {
      cluster_.end(*one, /*loses_power=*/true);
    }
    cluster_.start(lagging);
    operator_.await(lagging.name() + " is ready",
                    [&lagging] { return lagging.is_member() && lagging.node().is_ready(); });
    cluster_.run_for(10 * timeout());
    operator_.recover_group(kGroup);
    cluster_.start_all();
  }

  /// `absent` returns to a cluster in which it knows no running member.
  void replace_all_but(Server& absent, Server& down, std::span<Server* const> removed) {
    cluster_.end(absent, /*loses_power=*/true);
    const Server& stranger = operator_.add_member();
    operator_.await(stranger.name() + " votes", [&] { return stranger.is_member() && stranger.node().is_ready(); });
    for (Server* const one : removed) {
      operator_.remove_member(*one);
    }
    cluster_.run_for(10 * timeout());
    cluster_.end(down, /*loses_power=*/true);
    absent.listed = supervisor_.addresses();
    cluster_.start(absent);
    operator_.await("the majority has found itself", [&absent] { return absent.node().is_ready(); });
    cluster_.start(down);
    cluster_.trace({"sim.strangers_found"});
  }

  /// Moves the group away from `server`, and back until that has a part of it.
  void move_halfway_to(Server& server, v1::GroupNumber group) {
    Server& other = *cluster_.any<Server>(random_, [&server](const Server& one) { return &one != &server; });
    operator_.place(group, {{other.name()}});
    clients(group).start(4 * timeout());
    cluster_.run_for(12 * timeout());
    server.member()->groups().admin().place(group, {{server.name()}}, [](const v1::Result<void>&) {});
    cluster_.run_until(10 * timeout(), [&] { return !server.member()->groups().core_status(group).last.is_none(); });
  }

  /// The survivor has every acknowledged command, so it must lose none. Its last commands reach only its own log.
  void lose_majority() {
    recover();
    cluster_.run_for(10 * timeout());  // a member may apply a command before its own disk has it
    Server& survivor = *cluster_.any<Server>(random_);
    const v1::GroupNumber last = *supervisor_.groups.rbegin();
    const bool is_halfway =
        last != kGroup && supervisor_.plan().moves_group && cluster_.servers().size() > 1 && !cluster_.has_failed();
    if (is_halfway) {
      move_halfway_to(survivor, last);
    }
    for (Server* other : cluster_.servers<Server>([&survivor](const Server& one) { return &one != &survivor; })) {
      cluster_.end(*other, /*loses_power=*/true);
    }
    for (std::uint64_t left = random_.between(0, 3); left > 0 && survivor.has_group(); --left) {
      clients().submit_new(survivor);
      cluster_.run_for(timeout() / 50);
    }
    cluster_.end(survivor, /*loses_power=*/true);
    operator_.recover(survivor);
    // Unless the recovery reports that copy, the checks expect all acknowledged commands in it.
    if (is_halfway && !cluster_.has_failed() && survivor.member()->groups().view_of(last).is_deleted()) {
      cluster_.trace({"sim.incomplete_copy"});
      operator_.delete_group(last);
    }
    operator_.add_member();
    operator_.place_everywhere();
    recover();
  }

  /// A workload does not say which of its commands delete, so any command stands for a deletion, and may be refused.
  sim::AccessResult try_access(sim::Server& member, sim::Access access, bool /*is_connected*/) {
    auto& server = static_cast<Server&>(member);
    if (!server.has_group()) {
      return sim::AccessResult::failed;
    }
    limit_ = cluster_.now() + kTimeToRecover * timeout();
    const std::uint64_t refused_before = writes_refused_for_space();
    access == sim::Access::read ? clients().read(server, ReadKind::linearizable) : clients().submit_new(server);
    await_results();
    if (!clients().has_last_call_succeeded() && writes_refused_for_space() > refused_before) {
      return access == sim::Access::erase ? sim::AccessResult::not_promised : sim::AccessResult::no_space;
    }
    return clients().has_last_call_succeeded() ? sim::AccessResult::served : sim::AccessResult::failed;
  }

  [[nodiscard]] std::uint64_t writes_refused_for_space() {
    const auto& counts = cluster_.result().trace_points;
    const auto found = counts.find("group.write_refused_for_space");
    return found == counts.end() ? 0 : found->second;
  }

  [[nodiscard]] bool serves(Server& server) {
    return try_access(server, sim::Access::read, true) == sim::AccessResult::served;
  }

  void await_results() {
    for (const Clients& some : clients_) {
      if (!cluster_.run_until(limit_ - cluster_.now(), [&some] { return some.is_idle(); }) && !some.is_idle()) {
        cluster_.fail("LB-6: no result for " + some.open_call() + cluster_.describe());
      }
    }
  }

  /// Repeats a call until it succeeds and `holds` returns true.
  void retry_until_success(const Server& server, v1::GroupNumber group, const std::string& what,
                           const std::function<void()>& call, const std::function<bool()>& holds) {
    while (!cluster_.has_failed()) {
      if (cluster_.now() + 20 * timeout() > limit_) {
        cluster_.fail("V-11: without faults, " + server.name() + " waits in vain for " + what + cluster_.describe());
      } else if (server.has_group(group)) {
        call();
        await_results();
        if (server.has_group(group) && clients(group).has_last_call_succeeded() && holds()) {
          return;
        }
      }
      cluster_.run_for(timeout() / 2);
    }
  }

  const Scratch scratch_;
  sim::Random random_;
  Supervisor supervisor_;
  sim::Cluster& cluster_ = supervisor_.cluster();
  std::deque<Clients> clients_;  ///< by group
  Operator operator_;
  Instant limit_;
};

}  // namespace

sim::RunResult run(std::uint64_t seed, const Plan& plan, const std::vector<v1::detail::Subject>& kinds,
                   const v1::Workload& workload, const v1::Simulation& options, Outcome* outcome) {
  sim::Random random = sim::Random(seed).split("run");
  sim::RunResult result;
  std::vector<History> histories(plan.groups, History(result));
  History& history = histories.front();
  try {
    std::deque<StateMachineChecker> checkers;
    for (History& one : histories) {
      checkers.emplace_back(kinds, options, one, random.split("machines"));
    }
    ClusterRun first(plan, checkers, workload, options, random.split("first"), result);
    first.carry_out(nullptr);
    if (plan.ends_with_restore && first.last_backup() && !history.has_failed()) {
      history.go_back_to(first.last_backup()->index);
      checkers.front().start_over();
      Plan restored = plan;
      restored.groups = 1;
      history.count("sim.restored");
      ClusterRun(restored, checkers, workload, options, random.split("second"), result)
          .carry_out(&*first.last_backup());
      result.was_restored = true;
    }
  } catch (const std::exception& thrown) {
    history.fail(kUsableOptions, history.size(), std::string("an exception: ") + thrown.what());
  }
  if (outcome != nullptr) {
    const auto broken =
        std::ranges::find_if(histories, [](const History& one) { return one.outcome().broken != &kLibrary; });
    *outcome = (broken == histories.end() ? history : *broken).outcome();
  }
  return result;
}

void run_on_slow_network(std::uint64_t seed, v1::Protocol protocol, const std::vector<v1::detail::Subject>& kinds,
                         const v1::Simulation& options, sim::RunResult& result) {
  sim::Random random = sim::Random(seed).split("slow network");
  const Plan plan{.protocol = protocol,
                  .election_timeout = v1::Options().election_timeout,
                  .quiesces = random.chance(1, 2),
                  .has_slow_network = true};
  History history(result);
  std::deque<StateMachineChecker> checkers;
  checkers.emplace_back(kinds, options, history, random.split("machines"), /*twins=*/0);
  const v1::Workload no_workload;
  ClusterRun(plan, checkers, no_workload, options, random.split("cluster"), result).carry_out_on_slow_network();
}

}  // namespace quorate::library::simulated
