#pragma once
// Implements grpc.health.v1 for the server as a whole. The only supported service name is the empty string.
//
// Owned by the Api, on the loop. Source: gRPC's health checking protocol.

#include <vector>

#include "etcd/api/pending_requests.h"

namespace quorate::etcd {

class HealthService final : public rpc::CallOwner {
 public:
  explicit HealthService(Responder& responder) : responder_(responder) {}

  void check(Request& request);
  /// Sends the status of all services. The list has a single entry, for the empty service name.
  void list(Request& request);
  /// Sends the current status, then every change.
  void watch(Request& request);
  void on_call_gone(rpc::Call& call) override { std::erase(watchers_, &call); }
  void set_serving(bool serving);
  /// Ends all open Health/Watch calls.
  void shut_down();

 private:
  void send(rpc::Call& call, int serving_status);

  Responder& responder_;
  bool serving_ = true;
  std::vector<rpc::Call*> watchers_;
};

}  // namespace quorate::etcd
