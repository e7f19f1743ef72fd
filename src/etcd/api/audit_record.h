#pragma once
// The layout of an audit record of etcd's API: who called, the subject of the call, and its result.
//
// Value types.

#include <cstdint>
#include <string>
#include <string_view>

#include "etcd/api/audit_subject.h"
#include "etcd/api/grpc_errors.h"

namespace quorate::etcd {

struct AuditResult {
  /// `denied` and `failure` mean that the call had no effect.
  enum Verdict : std::uint8_t { success, denied, failure, unknown, started };

  Verdict verdict = success;
  std::string_view error{};
  std::int64_t revision = 0;  ///< 0 if the call was not served

  /// The result as far as a call's status shows it.
  [[nodiscard]] static AuditResult of(RpcStatus status);
  /// For a call that is known to have had no effect, whatever its status.
  [[nodiscard]] AuditResult as_refusal() const { return {verdict == denied ? denied : failure, error}; }
  [[nodiscard]] bool is_refusal() const { return verdict == denied || verdict == failure; }
};

/// The fields that begin each record of a call: the client's identity, and the method.
[[nodiscard]] json::Object audit_head(const rpc::Call& call, ByteView user);
[[nodiscard]] json::Object audit_record(json::Object head, const json::Object& subject, const AuditResult& result);

}  // namespace quorate::etcd
