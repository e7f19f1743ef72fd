#include "testing/play/lock_play.h"

#include <algorithm>
#include <chrono>

#include "codec/json.h"
#include "testing/play/action.h"

namespace quorate::play {

LockPlay::LockPlay(const consensus::CoreFactory& cores)
    : ServicePlay(cores), ensemble_(settings_, sim::Random(1), result_) {
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    sim::SimHost& host = ensemble_.host(number);
    host.install("n" + std::to_string(number));
    ensemble_.servers.push_back({host.name(), host.urls()});
  }
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    ensemble_.host(number).start();
  }
  const auto serves = [](const sim::SimHost& one) { return one.is_member() && one.tree().stats().is_serving; };
  ensemble_.run_until(std::chrono::minutes(1), [&] { return ensemble_.hosts(serves).size() == kLockServers; });
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    clients_.emplace_back(ensemble_, number);
  }
  ensemble_.run_for(std::chrono::seconds(3));
}

bool LockPlay::do_action(const std::vector<std::string>& tokens) {
  if (const auto client = std::ranges::find(clients_, tokens[1], &LockClient::name); client != clients_.end()) {
    return client->act(tokens[0]);
  }
  const NodeId node = node_of(tokens[1]);
  if (node.is_none() || node.value() > kLockServers) {
    return false;
  }
  sim::SimHost& host = ensemble_.host(static_cast<std::uint32_t>(node.value()));
  if (tokens[0] == "crash" && host.is_started()) {
    for (LockClient& client : clients_) {
      client.on_server_ends(host.index());
    }
    host.crash();
  } else if (tokens[0] == "restart" && !host.is_started()) {
    host.start();
  } else {
    return false;
  }
  return true;
}

std::string LockPlay::scene() {
  std::vector<std::string> servers;
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    servers.push_back(describe_server(ensemble_.host(number)));
  }
  return json::Object()
      .add("servers", json::list(servers))
      .add("clients", json::list(clients_, &LockClient::describe))
      .done();
}

std::string LockPlay::describe_server(const sim::SimHost& host) const {
  json::Object object;
  object.flag("up", host.is_member());
  if (!host.is_member()) {
    return object.done();
  }
  json::Object znodes;
  const auto add_znode = [&](std::string_view path) { znodes.text(path, host.tree().data_of(path).value_or("")); };
  add_znode(kLockPath);
  for (const LockClient& client : clients_) {
    add_znode(client.own_path());
  }
  add_znode(kConfigPath);
  const zookeeper::ZnodeStats stats = host.tree().stats();
  return object.text("role", stats.is_leader    ? "leader"
                             : stats.has_leader ? "follower"
                                                : "looking")
      .number("sessions", stats.sessions)
      .add("znodes", znodes.done())
      .done();
}

}  // namespace quorate::play
