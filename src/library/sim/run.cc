#include "library/sim/run.h"

#include <exception>
#include <functional>
#include <optional>
#include <string>

#include "library/sim/clients.h"
#include "library/sim/operator.h"
#include "library/sim/scratch.h"
#include "testing/sim/faults/rolled_back_disks.h"

namespace quorate::library::simulated {
namespace {

// The lengths of a run's phases, in election timeouts.
constexpr int kTimeWithFaults = 25;
constexpr int kTimeWithFaultsAfterRestore = 8;
constexpr int kTimeToRecover = 400;  // long, because a large state is transferred in many small chunks

/// One cluster, from its bootstrap to its last check.
class ClusterRun {
 public:
  ClusterRun(const Plan& plan, StateMachineChecker& checker, const v1::Workload& workload,
             const v1::Simulation& options, sim::Random random, sim::RunResult& result)
      : random_(random),
        supervisor_(plan, checker, scratch_.path, options.on_event, random_.split("cluster"), result),
        clients_(supervisor_, workload, random_.split("clients")),
        operator_(supervisor_, random_.split("operator")) {}

  ~ClusterRun() {
    for (Server* server : cluster_.servers<Server>(&Server::is_running)) {
      cluster_.end(*server, false);  // end the processes before the clients are destroyed
    }
  }

  /// Runs all phases. The cluster is restored from `backup`, or starts empty if that is null.
  void carry_out(const Clients::Backup* backup) {
    found(backup);
    work(timeout() * (backup == nullptr ? kTimeWithFaults : kTimeWithFaultsAfterRestore));
    recover();
    if (const std::optional<std::uint64_t> choice = supervisor_.lasting_choice(); choice && !cluster_.has_failed()) {
      sim::run_lasting_fault(cluster_, sim::Random(*choice), {std::bind_front(&ClusterRun::try_access, this)});
    }
    if (supervisor_.plan().ends_with_recovery && !cluster_.has_failed()) {
      lose_majority();
    }
    if (supervisor_.plan().ends_with_deletion && !cluster_.has_failed()) {
      operator_.delete_group();
    }
    // The state machine's checks go on, so no write may be lost.
    const bool is_whole = !supervisor_.plan().ends_with_recovery && !supervisor_.plan().ends_with_deletion;
    if (const std::optional<std::uint64_t> choice = supervisor_.rollback_choice(); choice && is_whole) {
      sim::roll_back_disks(cluster_, sim::Random(*choice), {std::bind_front(&ClusterRun::try_access, this)}, false);
    }
    cluster_.record_event_totals();
  }
  [[nodiscard]] const std::optional<Clients::Backup>& last_backup() const { return clients_.last_backup(); }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }

  void found(const Clients::Backup* backup) {
    const std::vector<NodeId> initial_members = cluster_.initial_members();
    for (std::size_t i = 0; i < initial_members.size() && !cluster_.has_failed(); ++i) {
      Server& server = supervisor_.add_server(initial_members, true);
      if (backup != nullptr) {
        server.kind = supervisor_.checker().kinds().size() - 1;
        server.restore(backup->file);
      }
    }
  }

  void work(Duration time) {
    supervisor_.begin(time);
    clients_.start(time);
    while (supervisor_.has_faults() && !cluster_.has_failed()) {
      cluster_.run_until(timeout() * static_cast<int>(random_.between(1, 8)),
                         [this] { return !supervisor_.has_faults(); });
      operator_.upgrade_one();
      if (supervisor_.plan().kind == Plan::Kind::changing_members && supervisor_.has_faults()) {
        operator_.change_members();
      }
      if (supervisor_.plan().moves_addresses && supervisor_.has_faults() && random_.chance(1, 2)) {
        operator_.move_addresses();
      }
      while (supervisor_.plan().moves_group && supervisor_.has_faults() && random_.chance(2, 3)) {
        operator_.move_group();
      }
    }
    operator_.place_everywhere();
    while (operator_.upgrade_one()) {
      cluster_.run_for(timeout());
    }
  }

  void recover() {
    limit_ = cluster_.now() + kTimeToRecover * timeout();
    await_results();
    const History& history = supervisor_.checker().history();
    const std::uint32_t version = supervisor_.checker().kinds().back().type.version;
    for (Server* server : cluster_.servers<Server>()) {
      retry_until_success(
          *server, "a command of version " + std::to_string(version), [&] { clients_.submit_new(*server); },
          [&] { return history.step_at(history.size()).version == version; });
    }
    for (Server* server : cluster_.servers<Server>()) {
      retry_until_success(
          *server, "a read, and its vote", [&] { clients_.read(*server, true, /*compares=*/true); },
          [&] { return server->member()->status().is_ready; });
    }
  }

  /// The survivor has every acknowledged command, so it must lose none. Its last commands reach only its own log.
  void lose_majority() {
    recover();
    cluster_.run_for(10 * timeout());  // a member may apply a command before its own disk has it
    Server& survivor = *cluster_.any<Server>(random_);
    for (Server* other : cluster_.servers<Server>([&survivor](const Server& one) { return &one != &survivor; })) {
      cluster_.end(*other, /*loses_power=*/true);
    }
    for (std::uint64_t left = random_.between(0, 3); left > 0 && survivor.has_group(); --left) {
      clients_.submit_new(survivor);
      cluster_.run_for(timeout() / 50);
    }
    cluster_.end(survivor, /*loses_power=*/true);
    operator_.recover(survivor);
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
    access == sim::Access::read ? clients_.read(server, true) : clients_.submit_new(server);
    await_results();
    if (clients_.has_last_call_lacked_space()) {
      return access == sim::Access::erase ? sim::AccessResult::not_promised : sim::AccessResult::no_space;
    }
    return clients_.has_last_call_succeeded() ? sim::AccessResult::served : sim::AccessResult::failed;
  }

  void await_results() {
    if (!cluster_.run_until(limit_ - cluster_.now(), [this] { return clients_.is_idle(); }) && !clients_.is_idle()) {
      cluster_.fail("LB-6: no result for " + clients_.open_call() + cluster_.describe());
    }
  }

  /// Repeats a call until it succeeds and `holds` returns true.
  void retry_until_success(const Server& server, const std::string& what, const std::function<void()>& call,
                           const std::function<bool()>& holds) {
    while (!cluster_.has_failed()) {
      if (cluster_.now() + 20 * timeout() > limit_) {
        cluster_.fail("V-11: without faults, " + server.name() + " waits in vain for " + what + cluster_.describe());
      } else if (server.has_group()) {
        call();
        await_results();
        if (server.has_group() && clients_.has_last_call_succeeded() && holds()) {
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
  Clients clients_;
  Operator operator_;
  Instant limit_;
};

}  // namespace

sim::RunResult run(std::uint64_t seed, const Plan& plan, const std::vector<v1::detail::Subject>& kinds,
                   const v1::Workload& workload, const v1::Simulation& options, Outcome* outcome) {
  sim::Random random = sim::Random(seed).split("run");
  sim::RunResult result;
  History history(result);
  try {
    StateMachineChecker checker(kinds, options, history, random.split("machines"));
    ClusterRun first(plan, checker, workload, options, random.split("first"), result);
    first.carry_out(nullptr);
    if (plan.ends_with_restore && first.last_backup() && !history.has_failed()) {
      history.go_back_to(first.last_backup()->index);
      checker.start_over();
      history.count("sim.restored");
      ClusterRun(plan, checker, workload, options, random.split("second"), result).carry_out(&*first.last_backup());
      result.was_restored = true;
    }
  } catch (const std::exception& thrown) {
    history.fail(kUsableOptions, history.size(), std::string("an exception: ") + thrown.what());
  }
  if (outcome != nullptr) {
    *outcome = history.outcome();
  }
  return result;
}

}  // namespace quorate::library::simulated
