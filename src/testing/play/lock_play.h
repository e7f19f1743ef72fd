#pragma once
// A simulation of three ZooKeeper-compatible servers and the clients A, B and C, which compete for a lock.
//
// Actions: lock A, unlock A, kill A (its process ends, but not its session), crash N, restart N.
// Owned by the caller.

#include <deque>
#include <string>
#include <vector>

#include "testing/play/lock_client.h"
#include "testing/play/service_play.h"

namespace quorate::play {

class LockPlay final : public ServicePlay {
 public:
  /// Runs until all clients have their sessions.
  explicit LockPlay(const consensus::CoreFactory& cores);

 private:
  [[nodiscard]] sim::DataCenter& world() override { return ensemble_; }
  [[nodiscard]] std::string scene() override;
  [[nodiscard]] bool do_action(const std::vector<std::string>& tokens) override;
  [[nodiscard]] std::string describe_server(const sim::SimHost& host) const;

  std::deque<LockClient> clients_;  ///< must outlive their connections, which the servers own
  sim::Ensemble ensemble_;
};

}  // namespace quorate::play
