#pragma once
// grpc.health.v1 for the whole server. The only service name that it knows is "".
//
// Owned by the Api, on the loop. Source: gRPC's health checking protocol.

#include <vector>

#include "etcd/api/request.h"

namespace quorate::etcd {

class HealthService final : public rpc::CallOwner {
 public:
  explicit HealthService(Responder& responder) : responder_(responder) {}

  void check(Request& request);
  /// Sends the status of all services. There is only one.
  void list(Request& request);
  /// Sends the current status, then every change.
  void watch(Request& request);
  void on_call_gone(rpc::Call& call) override { std::erase(watchers_, &call); }
  void set_serving(bool serving);
  /// Ends the watches.
  void shut_down();

 private:
  void send(rpc::Call& call, int serving_status);

  Responder& responder_;
  bool serving_ = true;
  std::vector<rpc::Call*> watchers_;
};

}  // namespace quorate::etcd
