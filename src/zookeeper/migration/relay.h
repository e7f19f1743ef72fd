#pragma once
// Passes the connections of ZooKeeper's clients on to the old ensemble, until Quorate takes over.
//
// Clients use the new addresses already, while the old servers still do the work. So the relay can stop all requests
// for a moment, and knows which ones have their answers.
// Invariants: 1. after stop(), no further request reaches the old servers.
//             2. once is_quiet(), every request that has reached them was answered, and its client has the answer.
// Owned by the follower, on the loop.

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
  /// After stop(): ends all connections to the old servers. The clients connect again, and wait here.
  void leave_servers();
  void resume();

  /// Open connections, by server.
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
