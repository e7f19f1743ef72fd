#pragma once
// Batches the session renewals of a node's connections. Most client messages are pings from idle sessions. Batched
// renewals share one message to the leader and one ReadIndex.
//
// Owned by the service, on the loop.

#include <chrono>
#include <cstdint>
#include <vector>

#include "env/timer.h"
#include "service/engine/engine_context.h"
#include "zookeeper/service/connection_table.h"

namespace quorate::zookeeper {

class SessionRenewalTimer {
 public:
  SessionRenewalTimer(const service::EngineContext& context, const ConnectionTable& table)
      : context_(context), table_(table) {}

  /// Calls ClientConnection::renew_if_due() soon.
  void add(std::uint64_t connection) {
    waiting_.push_back(connection);
    if (!timer_.is_armed()) {
      timer_.arm(context_.clock.now() + kDelay);
    }
  }

 private:
  // How long session renewals are collected before they are sent. ZooKeeper waits for up to half a tick.
  static constexpr Duration kDelay = std::chrono::milliseconds(100);

  void on_due(std::uint64_t) { table_.wake(waiting_, &ClientConnection::renew_if_due); }

  const service::EngineContext& context_;
  const ConnectionTable& table_;
  std::vector<std::uint64_t> waiting_;
  env::Timer timer_{context_.loop, Callback<>::to<&SessionRenewalTimer::on_due>(this)};
};

}  // namespace quorate::zookeeper
