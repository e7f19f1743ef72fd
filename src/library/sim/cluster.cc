#include "library/sim/cluster.h"

#include <memory>
#include <utility>

#include "base/text.h"
#include "node/member_group.h"

namespace quorate::library::simulated {

Cluster::Cluster(const Plan& plan, StateMachineChecker& checker, v1::Path directory, Print print, sim::Random random,
                 sim::RunResult& result)
    : FleetOf(plan.election_timeout, std::move(print), random, result),
      plan_(plan),
      checker_(checker),
      directory_(std::move(directory)),
      core_checks_(*this, cores_of({.name = {}, .directory = {}, .members = {}, .protocol = plan.protocol})),
      faults_(*this, random_.split("faults"), plan.kind == Plan::Kind::damaged_disks) {}

Server& Cluster::add_server(std::span<const NodeId> members, bool is_initial_member) {
  node::ClusterIdentity identity = next_identity(members, is_initial_member);
  for (node::MemberIdentity& member : identity.members) {
    member.peer_urls = copies_of(split_items(urls_of(member_of(member.id))));
  }
  servers_.push_back(std::make_unique<Server>(std::move(identity), *this, random_.split("server")));
  return server(servers_.back()->id());
}

void Cluster::begin(Duration time) {
  faults_.start(time);  // before the servers: a clock's rate must not change while its timers are armed
  for (Server* server : servers()) {
    start(*server);
  }
  on_tick(0);
}

void Cluster::take_down(Server& server, bool loses_power) {
  log_event(server.name() + (loses_power ? " loses power" : " is killed"));
  faults_.take_down(server, loses_power, election_timeout() * static_cast<int>(random_.between(0, 20)) / 10);
}

void Cluster::on_tick(std::uint64_t) {
  schedule(election_timeout() / 4, Callback<>::to<&Cluster::on_tick>(this));
  for (Server* server : servers(&Server::member)) {
    core_checks_.check_replicas(server->number(), server->node().host());
    if (const std::optional<std::string> reason = server->stop_reason(); reason && random_.chance(1, 3)) {
      handle_stop(*server, *reason);
    }
  }
}

void Cluster::handle_stop(Server& server, const std::string& reason) {
  const bool is_damaged = reason.contains("is damaged") && plan_.kind == Plan::Kind::damaged_disks;
  if (reason.contains("was removed")) {
    on_removed(server);
  } else if (reason.contains("simulated") || is_damaged) {  // errors from injected faults contain "simulated"
    trace({is_damaged ? "sim.damaged_state" : "sim.stopped_by_fault"});
    take_down(server, false);
  } else {
    fail("a node that stops itself: " + server.name() + ": " + reason);
  }
}

/// True if the cluster can afford to lose a copy of the state: every state machine is open and nearly up to date. One
/// that is not open may be damaged, and one that waits for a snapshot has no state.
bool Cluster::has_spare_replicas() const {
  const std::uint64_t index = checker_.history().step_at(checker_.history().size()).index;
  return servers([index](const Server& server) {
           if (!server.has_group() || server.stop_reason()) {
             return true;
           }
           const StateMachineStatus state_machine = server.member()->groups().state_machine_status(kGroup);
           return !state_machine.is_open || state_machine.applied + 20 < index;
         })
      .empty();
}

std::string Cluster::describe() const {
  std::string text;
  for (const Server* server : servers()) {
    text += "\n  " + server->name() + (server->member() != nullptr ? "" : server->is_running() ? " joins" : " is down");
    for (const GroupId group : server->member() != nullptr ? server->node().host().groups() : std::vector<GroupId>()) {
      const consensus::CoreStatus status = server->node().host().status(group);
      const auto ids = [](const std::vector<NodeId>& nodes) {
        return join(nodes, ",", [](NodeId node) { return std::to_string(node.value()); });
      };
      text += (group == node::MemberGroup::kGroup ? "; members: " : "; group: ") +
              std::string(consensus::name_of(status.role)) + " in term " + std::to_string(status.term.value()) +
              ", voters " + ids(status.membership.voters) + " of " + ids(status.membership.all_nodes()) + ", log " +
              std::to_string(status.last.value()) + ", committed " + std::to_string(status.commit.value()) +
              (status.loss.kind == consensus::Loss::Kind::none ? "" : ", in repair") +
              (status.uncertain_tail ? ", uncertain tail" : "");
    }
    if (server->has_group()) {
      text += "; applied " + std::to_string(server->member()->status_of(kGroup).applied) + " " +
              server->stop_reason().value_or("");
    }
  }
  return text;
}

}  // namespace quorate::library::simulated
