#pragma once
// etcd's JSON gateway: every gRPC method as an HTTP request to /v3/..., on the same port.
//
// It turns a request into a call for the handler that serves gRPC, so no method is implemented twice.
// docs/reference/limits.md lists its limits. Owned by `server`, on the node's loop; outlives its connections.

#include <cstddef>
#include <memory>
#include <unordered_map>

#include "admission/admission.h"
#include "env/clock.h"
#include "env/loop.h"
#include "net/rpc/server.h"

namespace quorate::etcd::gateway {

class GatewayCall;

class Gateway : public rpc::HttpHandler {
 public:
  /// `calls` handles the requests that map to gRPC methods; `pages` handles all other paths.
  Gateway(rpc::Handler& calls, rpc::HttpHandler& pages, admission::Admission& admission, env::Loop& loop,
          const env::Clock& clock);
  ~Gateway() override;
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  friend class GatewayCall;

  [[nodiscard]] rpc::Handler& calls() { return calls_; }
  [[nodiscard]] admission::Admission& admission() { return admission_; }
  [[nodiscard]] env::Loop& loop() { return loop_; }
  [[nodiscard]] const env::Clock& clock() const { return clock_; }
  void release(const GatewayCall& call) { open_.erase(&call); }

  rpc::Handler& calls_;
  rpc::HttpHandler& pages_;
  admission::Admission& admission_;
  env::Loop& loop_;
  const env::Clock& clock_;
  std::unordered_map<const GatewayCall*, std::shared_ptr<GatewayCall>> open_;
};

}  // namespace quorate::etcd::gateway
