#include "library/sim/supervisor.h"

#include <memory>
#include <utility>

#include "base/text.h"

namespace quorate::library::simulated {
namespace {

/// The settings that the cluster itself needs. Each server draws its own configuration (plan.h).
sim::NodeSettings node_settings_of(const Plan& plan) {
  return {.node_count = plan.initial_members,
          .writes_in_order = plan.kind != Plan::Kind::fixed_members,
          .factory = cores_of({.name = {}, .directory = {}, .members = {}, .protocol = plan.protocol}),
          .core = {.election_timeout = plan.election_timeout}};
}

sim::FaultOptions draw_fault_options(const Plan& plan, sim::Random random) {
  sim::FaultOptions options{.interval = plan.election_timeout * static_cast<int>(random.between(3, 8)) / 2,
                            .keeps_majority = false,
                            .percent_after_critical_step = random.between(0, 15),
                            .max_clock_jump_ms = 3000};
  options.require(sim::damages);
  options.require([](sim::Fault fault) { return fault == sim::Fault::bad_sector; });
  if (plan.kind != Plan::Kind::damaged_disks) {
    options.exclude(sim::needs_fixed_servers);
  }
  // The clients take backups through the API. The others would have to replace the state machine's real directory too.
  for (const sim::Fault fault :
       {sim::Fault::take_backup, sim::Fault::change_membership, sim::Fault::lost_directory, sim::Fault::cloned_disk}) {
    options.exclude(fault);
  }
  options.exclude(sim::Fault::slow_network);  // it needs a state machine that takes any command; see run.h
  return options;
}

}  // namespace

Supervisor::Supervisor(const Plan& plan, std::deque<StateMachineChecker>& checkers, v1::Path directory,
                       sim::Print print, sim::Random random, sim::RunResult& result)
    : plan_(plan),
      checkers_(checkers),
      directory_(std::move(directory)),
      random_(random),
      cluster_(node_settings_of(plan), random_.split("cluster"), result),
      faults_(cluster_, draw_fault_options(plan, sim::Random(random).split("fault options")), random_.split("faults")) {
  cluster_.observers.push_back(this);
  for (v1::GroupNumber group = kGroup; group <= (plan.moves_group ? kGroup : plan.groups); ++group) {
    groups.insert(group);
  }
  if (print != nullptr) {
    cluster_.narrator = std::make_unique<sim::Narrator>(cluster_.queue(), std::move(print));
  }
}

Server& Supervisor::add_server(std::span<const NodeId> members, bool is_initial_member) {
  cluster::ClusterIdentity identity = cluster_.next_identity(members, is_initial_member);
  std::vector<v1::Member> listed;
  for (cluster::MemberIdentity& member : identity.members) {
    listed.push_back(member.id < identity.self ? cluster_.server<Server>(member.id).address : member_of(member.id));
    member.peer_urls = copies_of(split_items(urls_of(listed.back())));
  }
  Server& server = cluster_.add<Server>(std::move(identity), *this);
  server.listed = std::move(listed);
  return server;
}

std::vector<v1::Member> Supervisor::addresses() const {
  std::vector<v1::Member> all;
  for (const Server* server : cluster_.servers<Server>()) {
    all.push_back(server->address);
  }
  return all;
}

void Supervisor::begin(Duration time) {
  cluster_.check_cores();
  faults_.start(time);
  cluster_.start_all();
  on_tick(0);
}

void Supervisor::take_down(Server& server, bool loses_power) {
  cluster_.log_event(server.name() + (loses_power ? " loses power" : " is killed"));
  faults_.take_down(server, loses_power, cluster_.election_timeout() * static_cast<int>(random_.between(0, 20)) / 10);
}

void Supervisor::on_tick(std::uint64_t) {
  cluster_.schedule(cluster_.election_timeout() / 4, Callback<>::to<&Supervisor::on_tick>(this));
  if (plan_.max_idle_time > Duration() && has_faults() && random_.chance(1, 5)) {
    skip_idle_time();
  }
  for (Server* server : cluster_.servers<Server>(&Server::member)) {
    check_versions(*server);
    if (!has_faults() || (plan_.has_small_disks && random_.chance(1, 10))) {
      server->enlarge_disk();
    } else if (plan_.has_small_disks && random_.chance(1, 20)) {
      server->shrink_disk();
    }
    server->measure_disk();
    if (server->stop_reason() && random_.chance(1, 3)) {
      handle_stop(*server);
    } else if (server->has_group() && !cluster_.is_paused(*server)) {
      server->open_groups();
    }
  }
}

/// State machines and sessions know only the wall clocks. So the monotonic clocks stay, and no call times out.
void Supervisor::skip_idle_time() {
  const auto max_ms = static_cast<std::uint64_t>(plan_.max_idle_time / std::chrono::milliseconds(1));
  const std::uint64_t halvings = random_.between(0, 3);
  const std::chrono::milliseconds idle_time(random_.between(0, max_ms >> halvings));
  cluster_.log_event("all wall clocks advance by " + sim::rounded_time(idle_time));
  cluster_.queue().advance_wall_clocks(idle_time);
}

void Supervisor::check_versions(const Server& host) {
  for (const v1::GroupNumber group : groups) {
    const std::uint32_t version = host.member()->groups().state_machine_status(group).version;
    const auto fail = [&](const std::string& fact) {
      cluster_.fail("LB-13: group " + std::to_string(group) + " has version " + std::to_string(version) + ", but " +
                    fact);
    };
    if (held_version != 0 && version > held_version) {
      fail("the members hold an older one");
    }
    for (const Server* member : cluster_.servers<Server>()) {
      if (!member->is_leaving && version > checker().kinds()[member->kind].type.version) {
        fail(member->name() + " cannot run it");
      }
    }
  }
}

void Supervisor::handle_stop(Server& server) {
  using Cause = Server::Stop::Cause;
  const auto [cause, reason] = *server.stop_reason();
  const bool is_damaged = cause == Cause::damage && plan_.kind == Plan::Kind::damaged_disks;
  if (cause == Cause::removal) {
    cluster_.on_removed(server);
  } else if (cause == Cause::injected_fault || is_damaged) {
    cluster_.trace({is_damaged ? "sim.damaged_state" : "sim.stopped_by_fault"});
    take_down(server, false);
  } else {
    cluster_.fail_always("a node that stops itself: " + server.name() + ": " + reason);
  }
}

/// True if the cluster can afford to lose a copy of the state: every state machine is open and nearly up to date. One
/// that is not open may be damaged, and one that waits for a snapshot has no state.
bool Supervisor::has_spare_replicas() const {
  const auto is_behind = [this](const Server& server) {
    return server.stop_reason() || std::ranges::any_of(groups, [&](v1::GroupNumber group) {
             const History& history = checker(group).history();
             const auto status =
                 server.has_group(group) ? server.member()->groups().state_machine_status(group) : StateMachineStatus();
             return !status.is_open || status.applied + 20 < history.step_at(history.size()).index;
           });
  };
  return cluster_.servers<Server>(is_behind).empty();
}

std::string Supervisor::describe(const sim::Server& member) const {
  const auto& server = static_cast<const Server&>(member);
  return !server.has_group() ? ""
                             : "; applied " + std::to_string(server.member()->status_of(kGroup).applied) + " " +
                                   server.stop_reason().value_or(Server::Stop()).text;
}

}  // namespace quorate::library::simulated
