#pragma once
// A simulation of three ZooKeeper-compatible servers and the clients A, B and C, which compete for a lock.
//
// Actions: lock A, unlock A, kill A (its process ends, but not its session), crash N, restart N.
// Owned by the caller.

#include <deque>
#include <string>
#include <vector>

#include "simulator/play/service_play.h"
#include "zookeeper/sim/lock_client.h"

namespace quorate::play {

class LockPlay final : public ServicePlay {
 public:
  /// Runs until all clients have their sessions.
  explicit LockPlay(const consensus::CoreFactory& cores);
  ~LockPlay() override { cluster_.remove_servers(); }  // their connections refer to the clients

 private:
  [[nodiscard]] std::string scene() override;
  [[nodiscard]] bool do_action(const std::vector<std::string>& tokens) override;
  void on_server_ends(const sim::Server& server) override;
  [[nodiscard]] std::string describe_server(const sim::Server& host) const;

  std::deque<LockClient> clients_;
};

}  // namespace quorate::play
