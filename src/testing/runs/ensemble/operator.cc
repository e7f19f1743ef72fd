#include "testing/runs/ensemble/operator.h"

#include <algorithm>
#include <utility>

#include "testing/sim/requests.h"

namespace quorate::sim {
namespace {

using service::MemberChange;

constexpr std::size_t kMostServers = 5;
constexpr int kElectionTimeoutsForAStep = 300;  // longer than all faults of a run

bool has_unknown_result(std::optional<service::Outcome> outcome) {
  return !outcome || outcome == service::Outcome::timed_out || outcome == service::Outcome::timed_out_leader_lost ||
         outcome == service::Outcome::timed_out_connection || outcome == service::Outcome::leader_changed ||
         outcome == service::Outcome::stopped;
}

}  // namespace

void Operator::found(std::uint32_t servers) {
  for (std::uint32_t i = 0; i < servers; ++i) {
    list_new_server();
  }
  const std::vector<Machine*> machines = ensemble_.machines([](const Machine&) { return true; });
  for (Machine* machine : machines) {
    machine->start();
    ensemble_.run_for(random_.chance(1, 8) ? 12 * ensemble_.election_timeout() : Duration());
  }
  for (Machine* machine : machines) {
    wait_until_serving(*machine);
  }
}

void Operator::work() {
  Machine& machine = *ensemble_.any([](const Machine&) { return true; });
  const std::size_t servers = ensemble_.servers.size();
  const std::uint64_t choice = random_.between(0, 12);
  if (choice == 0) {
    exchange_server(machine);
  } else if (servers == 1 || (choice <= 2 && servers < kMostServers) || (servers == 2 && choice <= 7)) {
    add_server();
  } else if (servers == 2 || choice <= 5) {
    remove_server(machine);
  } else if (choice == 6) {
    remove_and_add_again(machine);
  } else if (choice == 7) {
    move_disk(machine);
  } else if (choice == 8) {
    replace_host(machine);
  } else {
    replace_disk(machine);
  }
}

// ---- steps --------------------------------------------------------------------------------------------------

/// Sometimes the new disk is replaced too, before its server serves.
void Operator::replace_disk(Machine& machine) {
  ensemble_.tell("the operator replaces the disk of " + machine.name());
  machine.crash();
  machine.install(machine.name());
  machine.start();
  if (random_.chance(1, 4) &&
      ensemble_.run_until(10 * ensemble_.election_timeout(), [&] { return machine.is_member(); })) {
    ensemble_.run_for(std::chrono::microseconds(random_.between(0, 10'000)));
    replace_disk(machine);
    return;
  }
  wait_until_serving(machine, random_.chance(1, 2));
}

void Operator::replace_host(Machine& machine) {
  Machine& successor = ensemble_.unused_machine();
  ensemble_.tell("the operator replaces the host of " + machine.name() + " with n" + std::to_string(successor.index()));
  machine.lose_power();
  successor.install(machine.name());
  machine.install("");
  set_address(successor);
  successor.start();
  wait_until_serving(successor);
}

/// As with ZooKeeper, the other servers are restarted with the new line.
void Operator::move_disk(Machine& machine) {
  Machine& successor = ensemble_.unused_machine();
  ensemble_.tell("the operator moves " + machine.name() + " with its disk to n" + std::to_string(successor.index()));
  machine.crash();
  successor.take_disk_of(machine);
  set_address(successor);
  const std::vector<Machine*> machines = ensemble_.machines([](const Machine&) { return true; });
  for (Machine* one : machines) {
    one->start();
  }
  for (Machine* one : machines) {
    wait_until_serving(*one);
  }
}

void Operator::add_server() {
  Machine& machine = list_new_server();
  ensemble_.tell("the operator adds " + machine.name() + " on n" + std::to_string(machine.index()));
  machine.start();
  wait_until_serving(machine);
}

/// The old server is stopped as soon as its removal is accepted, even if the new one does not serve yet.
void Operator::exchange_server(Machine& machine) {
  Machine& successor = list_new_server();
  ensemble_.tell("the operator adds " + successor.name() + " on n" + std::to_string(successor.index()) +
                 ", and does not wait");
  successor.start();
  ensemble_.run_for(static_cast<int>(random_.between(0, 10)) * ensemble_.election_timeout() / 10);
  remove_server(machine);
  wait_until_serving(successor);
}

void Operator::remove_server(Machine& machine) {
  remove_member(machine);
  std::erase_if(ensemble_.servers, [&](const node::ListedServer& server) { return server.name == machine.name(); });
  machine.lose_power();
  machine.install("");
}

/// The server keeps running, and its line stays in the files.
void Operator::remove_and_add_again(Machine& machine) {
  const NodeId former = machine.member();
  remove_member(machine);
  ensemble_.run_for(static_cast<int>(random_.between(0, 5)) * ensemble_.election_timeout());
  if (machine.member() != former) {
    ensemble_.fail("a removal: " + machine.name() + " was removed, and has come back although nobody has added it");
  }
  ensemble_.tell("the operator adds " + machine.name() + " again");
  bool may_be_added = false;  // an earlier try may have succeeded; only then "the URL exists" means success
  retry("add " + machine.name(), [&] {
    if (machine.member() != former) {
      return true;  // the server saw a try that a deposed leader had appended, and has asked to be added itself
    }
    const std::optional<service::Outcome> outcome =
        change_members({.kind = MemberChange::Kind::add, .urls = machine.urls()});
    may_be_added = may_be_added || has_unknown_result(outcome);
    return outcome == service::Outcome::ok || (may_be_added && outcome == service::Outcome::peer_url_exists);
  });
  retry("see " + machine.name() + " as a new member", [&] { return machine.member() != former; });
  wait_until_serving(machine);
}

// ---- commands and checks ------------------------------------------------------------------------------------

Machine& Operator::list_new_server() {
  Machine& machine = ensemble_.unused_machine();
  machine.install("server." + std::to_string(++servers_named_));
  ensemble_.servers.push_back({machine.name(), machine.urls()});
  return machine;
}

void Operator::set_address(const Machine& machine) {
  std::ranges::find(ensemble_.servers, machine.name(), &node::ListedServer::name)->urls = machine.urls();
}

/// An earlier try may have removed the member without an answer. The operator sees that when the server stops serving.
void Operator::remove_member(Machine& machine) {
  ensemble_.tell("the operator removes " + machine.name());
  retry("remove " + machine.name(), [&, member = machine.member()] {
    return machine.waits_to_be_added() ||
           change_members({.kind = MemberChange::Kind::remove, .node = member}) == service::Outcome::ok;
  });
}

std::optional<service::Outcome> Operator::change_members(const MemberChange& change) {
  Machine* const at = ensemble_.any(&Machine::is_member);
  if (at == nullptr) {
    return std::nullopt;
  }
  const auto answer = call(*at, [&](service::AnswerTo to) { at->store().change_members(change, Instant::max(), to); });
  return answer ? std::optional(answer->outcome) : std::nullopt;
}

/// A member that restarts between two of its votes cannot know that it is new. So after a restart only `srvr` is used.
void Operator::wait_until_serving(Machine& machine, bool by_etcd) {
  std::optional<std::uint32_t> first;
  retry("see " + machine.name() + " serve", [&] {
    if (!machine.is_member()) {
      return false;
    }
    first = first.value_or(machine.incarnation());
    if (!by_etcd || first != machine.incarnation()) {
      return machine.tree().stats().is_serving;
    }
    const auto answer = call(machine, [&](service::AnswerTo to) {
      machine.store().range(range_request("health", "", 0, false), service::Client::node(Instant::max()), to);
    });
    return answer && answer->outcome == service::Outcome::ok;
  });
  ensemble_.tell(machine.describe());
}

void Operator::retry(const std::string& what, const std::function<bool()>& attempt) {
  const Instant limit = ensemble_.now() + kElectionTimeoutsForAStep * ensemble_.election_timeout();
  while (!ensemble_.has_failed() && !attempt()) {
    if (ensemble_.now() > limit) {
      ensemble_.fail("V-11: the operator cannot " + what + ensemble_.describe());
    }
    ensemble_.run_for(ensemble_.election_timeout() / 20);
  }
}

std::optional<service::Answer> Operator::call(Machine& at, const std::function<void(service::AnswerTo)>& send) {
  answer_.reset();
  send(service::AnswerTo::to<&Operator::on_answer>(this, ++calls_));
  ensemble_.run_until(kElectionTimeoutsForAStep * ensemble_.election_timeout(),
                      [&, incarnation = at.incarnation()] { return answer_ || !at.runs(incarnation); });
  return std::exchange(answer_, {});
}

void Operator::on_answer(std::uint64_t number, const service::Answer& answer) {
  if (number == calls_) {
    answer_ = answer;
  }
}

}  // namespace quorate::sim
