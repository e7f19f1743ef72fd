#pragma once
// etcd's v3 API on top of a key-value service. It only dispatches each call through the method table (method_table.cc);
// the key-value service decides the outcome.
//
// Invariants:
//   1. Every call is completed exactly once, unless its client disconnects.
//   2. A response is a header with the revision and term, followed by the service's bytes unchanged. Nothing is encoded
//      twice.
// Owned by `server`, on the node's loop; outlives its connections.

#include <memory>
#include <span>
#include <string_view>

#include "etcd/api/account_gate.h"
#include "etcd/api/pending_requests.h"

namespace quorate::etcd {

class Api : public rpc::Handler {
 public:
  /// `service` must outlive the Api.
  Api(ApiConfig config, KvService& service, const env::Clock& clock, env::Loop& loop);
  ~Api() override;
  Api(const Api&) = delete;
  Api& operator=(const Api&) = delete;

  /// If false, the gRPC health service reports NOT_SERVING, whatever the serving state is. Initially true.
  void set_serving(bool serving);
  /// Called before the node stops. Streams end with UNAVAILABLE, so that clients reopen them on another member. Pending
  /// lease renewals complete first. Unary calls continue.
  void drain();
  /// The number of calls that are waiting for a response, excluding watch streams.
  [[nodiscard]] std::size_t waiting_calls() const;
  /// Ends all streams with UNAVAILABLE; unary calls are failed by their services' shut_down().
  void shut_down();

  [[nodiscard]] std::span<const MethodStats> method_stats() const { return methods_.stats(); }
  [[nodiscard]] const CallLatencies& call_latencies() const { return responder_.times(); }
  [[nodiscard]] const ClientVersions& client_versions() const { return client_versions_; }
  [[nodiscard]] const service::OperatorCalls& operator_calls() const { return config_.operator_calls; }
  [[nodiscard]] std::size_t watch_stream_count() const;
  void add_watches(admission::UsageTables& watches) const;

  // rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override { return methods_.find(path); }
  [[nodiscard]] bool serves(std::string_view service) const override { return methods_.serves(service); }
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override;

 private:
  /// Checks that the API is not shut down and that the call's metadata is valid. Records the client's version for
  /// metrics.
  [[nodiscard]] RpcStatus accept(const rpc::Call& call);
  /// Returns the reason why this member cannot serve the call now, or `ok`. `message` is empty for streams.
  [[nodiscard]] RpcStatus check_member(const rpc::Call& call, ByteView message) const;
  /// Ends the call and returns true if its client must use another member.
  [[nodiscard]] bool send_away_if_behind(rpc::Call& call);
  void on_serving_tick(std::uint64_t);

  const ApiConfig config_;
  Group group_;
  AccountGate read_gate_{config_.client_memory, AccountGate::Account::responses};
  AccountGate scan_gate_{config_.client_memory, AccountGate::Account::reserved};
  AccountGate watch_gate_{config_.client_memory, AccountGate::Account::responses};
  Methods methods_;
  ClientVersions client_versions_;
  std::unique_ptr<Auditor> auditor_;  ///< null if the audit log is disabled
  Responder responder_;
  Requests requests_;
  ApiContext context_;
  std::unique_ptr<Services> services_;
  bool may_serve_ = true;  ///< see set_serving()
  bool is_draining_ = false;
  bool is_shut_down_ = false;
};

}  // namespace quorate::etcd
