#pragma once
// Sends messages to clients and ends their calls. The metrics and the audit log see both, so all sends must go through
// it.
//
// Owned by the Api, on the loop.

#include <span>
#include <string>

#include "etcd/api/api_context.h"
#include "etcd/api/auditor.h"
#include "etcd/api/grpc_errors.h"
#include "etcd/api/method_info.h"

namespace quorate::etcd {

class Responder {
 public:
  Responder(const ApiConfig& config, const env::Clock& clock, Methods& methods, const service::ServingState& serving,
            Auditor* auditor)
      : config_(config), clock_(clock), methods_(methods), serving_(serving), auditor_(auditor) {}

  void send(rpc::Call& call, std::span<const Buffer> parts);
  void send(rpc::Call& call, const Buffer& message) { send(call, {&message, 1}); }
  /// Starts a message of `size` bytes that will be sent in parts. See rpc::Call::begin_message().
  void begin_message(rpc::Call& call, std::size_t size);
  /// Ends the call and records its duration: `took` for a unary call, or the time since it began for a stream.
  void finish(rpc::Call& call, RpcStatus status, Duration took = {});
  /// Ends a unary call whose response is not `ok`.
  void fail(rpc::Call& call, const service::Response& response, Duration took);
  /// The gRPC status for a response that is not `ok`.
  [[nodiscard]] RpcStatus status_for(const rpc::Call& call, const service::Response& response) const;

  [[nodiscard]] bool sends_clients_away() const {
    return !serving_.is_serving() && serving_.sends_clients_away(clock_.now());
  }
  /// The status that says why. Its text is valid until the next call.
  [[nodiscard]] RpcStatus not_serving() const;
  /// Ends a call that has had no effect, and its connection, so that the client repeats it on another member.
  void send_away(rpc::Call& call);

  void count_response(const rpc::Call& call, const service::Response& response);
  void count_end(const rpc::Call& call, RpcStatus status, Duration took);
  void report_if_slow(const rpc::Call& call, SlowCall report) const;
  [[nodiscard]] Duration age_of(const rpc::Call& call) const;
  [[nodiscard]] const CallLatencies& times() const { return times_; }

 private:
  const ApiConfig& config_;
  const env::Clock& clock_;
  Methods& methods_;
  const service::ServingState& serving_;
  Auditor* const auditor_;  ///< may be null
  mutable std::string not_serving_text_;
  CallLatencies times_;
};

}  // namespace quorate::etcd
