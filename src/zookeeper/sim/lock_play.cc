#include "zookeeper/sim/lock_play.h"

#include <algorithm>
#include <chrono>

#include "codec/json.h"
#include "zookeeper/sim/tree_service.h"

namespace quorate::play {

LockPlay::LockPlay(const consensus::CoreFactory& cores) : ServicePlay(cores, kLockServers) {
  cluster_.services.emplace_back([](sim::Server&, node::Node& node) {
    return std::make_unique<sim::TreeService>(node, zookeeper::ZnodeConfig());
  });
  cluster_.start_all();
  const auto serves = [](const sim::Server* one) { return sim::tree_of(*one).stats().is_serving; };
  cluster_.run_until(std::chrono::minutes(1), [&] { return std::ranges::all_of(cluster_.servers(), serves); });
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    clients_.emplace_back(cluster_, number);
  }
  cluster_.run_for(std::chrono::seconds(3));
}

bool LockPlay::do_action(const std::vector<std::string>& tokens) {
  if (const auto client = std::ranges::find(clients_, tokens[1], &LockClient::name); client != clients_.end()) {
    return client->act(tokens[0]);
  }
  return crash_or_restart(tokens);
}

void LockPlay::on_server_ends(const sim::Server& server) {
  for (LockClient& client : clients_) {
    client.on_server_ends(server.number());
  }
}

std::string LockPlay::scene() {
  std::vector<std::string> servers;
  for (std::uint32_t number = 1; number <= kLockServers; ++number) {
    servers.push_back(describe_server(cluster_.server(number)));
  }
  return json::Object()
      .add("servers", json::list(servers))
      .add("clients", json::list(clients_, &LockClient::describe))
      .done();
}

std::string LockPlay::describe_server(const sim::Server& host) const {
  json::Object object;
  object.flag("up", host.is_member());
  if (!host.is_member()) {
    return object.done();
  }
  json::Object znodes;
  const auto add_znode = [&](std::string_view path) {
    znodes.text(path, sim::tree_of(host).data_of(path).value_or(""));
  };
  add_znode(kLockPath);
  for (const LockClient& client : clients_) {
    add_znode(client.own_path());
  }
  add_znode(kConfigPath);
  const zookeeper::ZnodeStats stats = sim::tree_of(host).stats();
  const char* role = "looking";
  if (stats.is_leader) {
    role = "leader";
  } else if (stats.has_leader) {
    role = "follower";
  }
  return object.text("role", role).number("sessions", stats.sessions).add("znodes", znodes.done()).done();
}

}  // namespace quorate::play
