#pragma once
// Describes what a request acts on, for the audit log: its keys, lease, user, role or member.
//
// Invariants:
//   1. Only the fields that are named here reach the log, and none of them is a value, a password or a token.
//   2. Any bytes are accepted as a request, and the size of the description is bounded.
// Pure.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "codec/json.h"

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
  std::optional<ByteView> response{};  ///< the service's body, if the request succeeded and the body is in one piece
  bool had_no_effect = false;          ///< such a transaction gets a shorter list of changes
};

struct AuditSubject {
  json::Object fields{};
  bool only_reads = false;  ///< the method can write, but this request does not
};

[[nodiscard]] AuditSubject audit_subject(const AuditedRequest& audited);
void add_audited_keys(ByteView key, ByteView range_end, json::Object& to);

}  // namespace quorate::etcd
