#pragma once
// Follows each call from its authentication to its end, and passes audit records to ApiConfig::on_audit
// (docs/internals/decisions/audit-log.md).
//
// Invariants:
//   1. A call that may have changed something gets a record, even if its client has disconnected.
//   2. The results `denied` and `failure` mean that the call had no effect. In doubt, the result is `unknown`.
//   3. The auditor only observes: calls take the same course without it.
// Owned by the Api, on the loop. It does not exist while the audit log is disabled.

#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>

#include "etcd/api/api_context.h"
#include "etcd/api/grpc_errors.h"
#include "etcd/api/method_info.h"

namespace quorate::etcd {

class Auditor {
 public:
  Auditor(const ApiConfig& config, const env::Clock& clock, const Methods& methods, const KvService& service)
      : config_(config), clock_(clock), methods_(methods), service_(service) {}

  /// The client is identified, or its token is about to be refused. A stream reports this for each request.
  void on_request(const rpc::Call& call, const Client& client, const Buffer& request = {});
  void on_response(const rpc::Call& call, const service::Response& response);
  void on_send(const rpc::Call& call, std::span<const Buffer> parts);
  void on_end(const rpc::Call& call, RpcStatus status);
  /// The only denial that does not end its call.
  void on_watcher_denied(const rpc::Call& call, ByteView key, ByteView range_end, RpcStatus status);

 private:
  enum class Verdict : std::uint8_t { success, denied, failure, unknown, started };

  struct OpenCall {
    Audit audit = Audit::always;
    Buffer user{};
    Buffer request{};
    std::optional<Buffer> response{};
    std::int64_t revision = 0;         ///< of the response; 0 if it has none
    std::optional<Verdict> verdict{};  ///< set if the call's status would mislead
    bool has_sent = false;
  };

  [[nodiscard]] static Verdict verdict_of(RpcStatus status);
  [[nodiscard]] static Verdict verdict_of_operator(ByteView response);
  [[nodiscard]] OpenCall* find(const rpc::Call& call);
  /// True for reads and for repeats of a polled call. They are recorded only if they are denied.
  [[nodiscard]] bool is_routine(const rpc::Call& call, const OpenCall& open, Verdict verdict);
  [[nodiscard]] bool had_no_effect(const OpenCall& open, Verdict verdict) const;
  [[nodiscard]] bool is_rate_limited(const OpenCall& open, Verdict verdict);
  [[nodiscard]] bool was_polled_recently(std::string poll);
  void record(const rpc::Call& call, const OpenCall& open, Verdict verdict, std::string_view error);
  void emit(const rpc::Call& call, const OpenCall& open, const json::Object& subject, Verdict verdict,
            std::string_view error);

  const ApiConfig& config_;
  const env::Clock& clock_;
  const Methods& methods_;
  const KvService& service_;
  std::unordered_map<const rpc::Call*, OpenCall> calls_;
  std::set<std::string> recent_polls_;
  Instant polls_expire_{};
  Instant next_exempt_login_{};  ///< see is_rate_limited()
};

}  // namespace quorate::etcd
