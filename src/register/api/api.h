#pragma once
// The register's gRPC service (proto/quorate/register.proto) and its HTTP endpoints. This class only translates calls
// into requests to the RegisterService.
//
// Invariants:
//   1. Every call is completed exactly once, unless its client disconnects.
//   2. A call of etcd's API gets UNIMPLEMENTED, with a text that says what is served here instead.
//   3. Keys that begin with a zero byte are reserved for the server.
// Owned by `server`, on the node's loop; outlives its connections.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/version.h"
#include "env/clock.h"
#include "net/rpc/server.h"
#include "net/rpc/shared_check.h"
#include "register/service/register_service.h"

namespace quorate::write_once {

class Api final : public rpc::Handler, public rpc::HttpHandler {
 public:
  /// `metrics` returns the text of /metrics, and `version` the cluster version for /version.
  Api(RegisterService& keys, const env::Clock& clock, std::function<std::string()> metrics,
      std::function<Version()> version);

  /// Enables quorate.v1.Membership/Describe, for `quorate status` and `quorate doctor`. `describe` returns its
  /// response.
  void serve_description(std::function<std::string()> describe) { description_ = std::move(describe); }

  /// Reads a key that is reserved for the server, to check that a majority is reachable. Health checks use it. `to`
  /// gets the outcome.
  void query_majority(Duration timeout, RegisterCallback to);

  // rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override;
  [[nodiscard]] bool serves(std::string_view service) const override;
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& /*call*/) override {}
  void on_call_gone(rpc::Call& call) override;
  // rpc::HttpHandler
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  /// A call that waits for the service.
  struct Waiting final : rpc::CallOwner {
    void on_call_gone(rpc::Call& /*call*/) override { call = nullptr; }

    rpc::Call* call = nullptr;  ///< null once the client has disconnected
    Buffer proposal;            ///< the proposed value
  };

  void on_proposed(std::uint64_t token, const RegisterResponse& response);
  void on_learnt(std::uint64_t token, const RegisterResponse& response);
  void on_health(std::uint64_t token, const RegisterResponse& response);
  [[nodiscard]] Waiting take(std::uint64_t token);

  RegisterService& keys_;
  const env::Clock& clock_;
  std::function<std::string()> metrics_;
  std::function<Version()> version_;
  std::function<std::string()> description_;
  rpc::Method propose_;
  rpc::Method learn_;
  rpc::Method describe_;
  rpc::Method foreign_;  ///< matches every method of etcd's API, so that such calls get a helpful error
  std::uint64_t last_token_ = 0;
  std::map<std::uint64_t, Waiting> waiting_;
  rpc::SharedCheck health_;
};

}  // namespace quorate::write_once
