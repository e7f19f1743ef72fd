#pragma once
// Sends one request at a time to a server, and runs the simulation until the response arrives.
//
// Must outlive the servers' processes, which may respond late.

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "service/response.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {

class BlockingCall {
 public:
  explicit BlockingCall(Cluster& cluster) : cluster_(cluster) {}

  /// Returns the outcome of the request that `send` starts at `server`, or nullopt if its process ends first.
  std::optional<service::Outcome> operator()(const Server& server,
                                             const std::function<void(service::ResponseCallback)>& send) {
    constexpr int kMaxElectionTimeouts = 300;
    outcome_.reset();
    send(service::ResponseCallback::to<&BlockingCall::on_response>(this, ++calls_));
    cluster_.run_until(
        kMaxElectionTimeouts * cluster_.election_timeout(),
        [&, incarnation = server.process().incarnation] { return outcome_ || !server.runs(incarnation); });
    return std::exchange(outcome_, {});
  }
  /// The body of the last response.
  [[nodiscard]] ByteView body() const { return body_.view(); }

 private:
  void on_response(std::uint64_t number, const service::Response& response) {
    if (number == calls_) {
      outcome_ = response.outcome;
      body_ = response.body;
    }
  }

  Cluster& cluster_;
  std::uint64_t calls_ = 0;
  std::optional<service::Outcome> outcome_;
  Buffer body_;
};

}  // namespace quorate::sim
