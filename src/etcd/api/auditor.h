#pragma once
// Follows each call from its authentication to its end, and passes audit records to ApiConfig::on_audit
// (docs/internals/design/security.md). Once a call has submitted a command, the CommandAuditor records it instead.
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
#include "etcd/api/command_auditor.h"
#include "etcd/api/method_info.h"

namespace quorate::etcd {

class Auditor final : private WriteObserver {
 public:
  Auditor(const ApiConfig& config, const env::Clock& clock, env::Loop& loop, const Methods& methods,
          KvService& service);
  ~Auditor() override { service_.set_write_observer(nullptr); }

  /// For Client::audited_call.
  [[nodiscard]] static std::uintptr_t id_of(const rpc::Call& call) { return reinterpret_cast<std::uintptr_t>(&call); }

  /// The client is identified, or its token is about to be refused. A stream reports this for each request.
  void on_request(const rpc::Call& call, const Client& client, const Buffer& request = {});
  void on_response(const rpc::Call& call, const service::Response& response);
  void on_send(const rpc::Call& call, std::span<const Buffer> parts);
  void on_end(const rpc::Call& call, RpcStatus status);
  /// The only denial that does not end its call.
  void on_watcher_denied(const rpc::Call& call, ByteView key, ByteView range_end, RpcStatus status);

 private:
  using Verdict = AuditResult::Verdict;

  struct OpenCall {
    const rpc::Call* call = nullptr;
    Audit audit = Audit::always;
    Client client{Instant()};
    Buffer request{};
    Ticket command = 0;  ///< 0 unless the call has submitted one
    std::optional<Buffer> response{};
    std::optional<Verdict> verdict{};  ///< set if the call's status would mislead
    bool has_sent = false;
  };

  // WriteObserver
  void on_submitted(std::uintptr_t audited_call, Ticket ticket) override;
  void on_withdrawn(Ticket ticket) override { commands_.on_withdrawn(ticket); }
  void on_begin(const store::Command& command, std::int64_t revision, bool is_from_etcd) override {
    commands_.on_begin(command, revision, is_from_etcd);
  }
  void on_put(ByteView key, std::int64_t lease) override { commands_.on_put(key, lease); }
  void on_deleted(ByteView key, ByteView range_end, std::int64_t count) override {
    commands_.on_deleted(key, range_end, count);
  }
  void on_applied(const store::Command& command, store::Failure failure, std::int64_t revision) override {
    commands_.on_applied(command, failure, revision);
  }

  [[nodiscard]] OpenCall* find(std::uintptr_t id);
  /// True for reads and for repeats of a polled call. They are recorded only if they are denied.
  [[nodiscard]] bool is_routine(const OpenCall& open, Verdict verdict);
  [[nodiscard]] bool was_polled_recently(std::string poll);
  [[nodiscard]] service::AuditKind kind_of(const OpenCall& open, Verdict verdict) const;
  void record(const OpenCall& open, AuditResult result);

  const ApiConfig& config_;
  const env::Clock& clock_;
  const Methods& methods_;
  KvService& service_;
  CommandAuditor commands_;
  std::unordered_map<std::uintptr_t, OpenCall> calls_;
  std::set<std::string> recent_polls_;
  Instant polls_expire_{};
};

}  // namespace quorate::etcd
