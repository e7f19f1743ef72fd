#include "testing/play/lock_play.h"

#include <algorithm>
#include <chrono>

#include "codec/json.h"
#include "testing/play/action.h"

namespace quorate::play {

LockPlay::LockPlay(const consensus::CoreFactory& cores)
    : ServicePlay(cores), ensemble_(settings_, sim::Random(1), result_) {
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    sim::Machine& machine = ensemble_.machine(number);
    machine.install("n" + std::to_string(number));
    ensemble_.servers.push_back({machine.name(), machine.urls()});
  }
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    ensemble_.machine(number).start();
  }
  const auto serves = [](const sim::Machine& one) { return one.is_member() && one.tree().stats().is_serving; };
  ensemble_.run_until(std::chrono::minutes(1), [&] { return ensemble_.machines(serves).size() == kLockServers; });
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    clients_.emplace_back(ensemble_, number);
  }
  ensemble_.run_for(std::chrono::seconds(3));
}

bool LockPlay::do_action(const std::vector<std::string>& words) {
  if (const auto client = std::ranges::find(clients_, words[1], &LockClient::name); client != clients_.end()) {
    return client->act(words[0]);
  }
  const NodeId node = node_of(words[1]);
  if (node.is_none() || node.value() > kLockServers) {
    return false;
  }
  sim::Machine& machine = ensemble_.machine(static_cast<std::uint32_t>(node.value()));
  if (words[0] == "crash" && machine.is_started()) {
    for (LockClient& client : clients_) {
      client.on_server_ends(machine.index());
    }
    machine.crash();
  } else if (words[0] == "restart" && !machine.is_started()) {
    machine.start();
  } else {
    return false;
  }
  return true;
}

std::string LockPlay::scene() {
  std::vector<std::string> servers;
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    servers.push_back(describe_server(ensemble_.machine(number)));
  }
  return json::Object()
      .add("servers", json::list(servers))
      .add("clients", json::list(clients_, &LockClient::describe))
      .done();
}

std::string LockPlay::describe_server(const sim::Machine& machine) const {
  json::Object object;
  object.flag("up", machine.is_member());
  if (!machine.is_member()) {
    return object.done();
  }
  json::Object znodes;
  const auto add_znode = [&](std::string_view path) { znodes.text(path, machine.tree().data_of(path).value_or("")); };
  add_znode(kLockPath);
  for (const LockClient& client : clients_) {
    add_znode(client.own_path());
  }
  add_znode(kConfigPath);
  const service::ZnodeStats stats = machine.tree().stats();
  return object.text("role", stats.is_leader    ? "leader"
                             : stats.has_leader ? "follower"
                                                : "looking")
      .number("sessions", stats.sessions)
      .add("znodes", znodes.done())
      .done();
}

}  // namespace quorate::play
