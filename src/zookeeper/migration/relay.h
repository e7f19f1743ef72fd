#pragma once
// Relays ZooKeeper client connections to the old ensemble until the cutover.
//
// Clients already use the new addresses while the old servers still serve them. The relay can therefore pause all
// requests briefly, and knows which ones have completed.
//
// Invariants:
//   1. After stop(), no further request reaches the old servers.
//   2. Once is_quiet(), every request that reached them has completed, and its response has been sent to the client.
// Owned by the Migrator, on the loop.

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "env/transport.h"

namespace quorate::zookeeper::migration {

class Relay final : public env::AcceptEvents {
 public:
  /// `servers`: the client ports of the old ensemble, "HOST:PORT".
  Relay(env::Transport& transport, std::vector<std::string> servers);
  ~Relay() override;
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;

  void stop();
  [[nodiscard]] bool is_quiet() const;
  /// Call it after stop(). Closes all connections to the old servers; the clients reconnect and wait in the relay.
  void leave_servers();
  void resume();

  /// The number of open connections to each old server.
  [[nodiscard]] std::map<std::string, std::size_t> connections() const;

 private:
  class Client;

  env::Transport& transport_;
  const std::vector<std::string> servers_;
  std::list<std::unique_ptr<Client>> clients_;
  std::size_t next_server_ = 0;
  bool is_stopped_ = false;
};

}  // namespace quorate::zookeeper::migration
