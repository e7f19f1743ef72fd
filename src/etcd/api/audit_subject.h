#pragma once
// Describes what a request acts on, for the audit log: its keys, lease, user, role or member.
//
// Invariants:
//   1. Only the fields that are named here reach the log, and none of them is a value, a password or a token.
//   2. Any bytes are accepted as a request, and the description of a refusal is short.
// Pure.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "service/audit/audit.h"

namespace quorate::etcd {

/// How the audit log treats a method. Most values name the layout of the request.
enum class Audit : std::uint8_t {
  denials,  ///< recorded only if denied. Locks and elections write through inner calls, which have their own records
  range,    ///< like `denials`, with the keys
  always,   ///< the request has nothing to describe
  put,
  delete_range,
  txn,
  compaction,
  lease_grant,
  lease_revoke,
  member_add,
  member_update,
  member,
  voters,
  alarm,
  downgrade,
  snapshot,
  login,
  user,
  user_role,
  role,
  role_grant,
  role_revoke,
  inspection,
  command,
};

struct AuditedRequest {
  Audit audit = Audit::always;
  ByteView request{};
  std::optional<ByteView> response{};  ///< the service's body, if the request succeeded
  service::AuditKind kind = service::AuditKind::effect;
};

struct AuditSubject {
  json::Object fields{};
  bool only_reads = false;  ///< the method can write, but this request does not
};

/// A put or a deletion that a command has made, or that a request asks for.
struct KeyChange {
  bool is_put = false;
  ByteView key{};
  ByteView range_end{};
  std::int64_t lease = 0;
  std::int64_t deleted = 0;     ///< 0 if it is not known
  bool is_conditional = false;  ///< it depends on a comparison

  [[nodiscard]] std::string json(service::AuditKind kind) const;
};

/// The subject of an effect has no list of key changes, which can be too long for one record.
[[nodiscard]] AuditSubject audit_subject(const AuditedRequest& audited);
/// Visits the changes in all branches of a request. Only the kinds `put`, `delete_range` and `txn` have any.
void visit_requested_changes(Audit audit, ByteView request, const std::function<void(const KeyChange&)>& visit);
void add_audited_keys(ByteView key, ByteView range_end, service::AuditKind kind, json::Object& to);

}  // namespace quorate::etcd
