#pragma once
// The RPCs that a service offers to admin commands. They share the cluster's client port, with its certificates and
// users. So a service needs no separate port or user database.
//
// Wire format: docs/internals/formats/operator_calls.md.

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::service {

/// Any user may call Inspect, even on a member without a leader. Only root may call Command, except for the
/// requests of OperatorCall::is_for_backup.
inline constexpr std::string_view kInspectMethod = "/quorate.v1.Operator/Inspect";
inline constexpr std::string_view kCommandMethod = "/quorate.v1.Operator/Command";

/// The sender of a call, as the client port has verified it. Valid only during the call.
struct OperatorCaller {
  bool is_root = false;        ///< checked after a ReadIndex, so only with kCommandMethod
  bool is_local_root = false;  ///< root in this member's current state, so it may see data up to that state
  /// The same two for the backup role, which grants the backups of all services and nothing else.
  bool has_backup_role = false;
  bool has_local_backup_role = false;
  std::string_view user{};  ///< empty while authentication is disabled
  /// See rpc::Call::remote(). Empty if a gateway or the web UI calls on behalf of someone else.
  std::string_view remote{};
  ByteView certificates{};  ///< see rpc::Call::peer_certificates(); empty in the same cases as `remote`
  std::string login{};      ///< the NAME:PASSWORD that came with the call, not yet verified; may be empty
};

/// Protects the *private data* of a service that has access rules of its own, such as ZooKeeper's tree. Any member can
/// receive that data. So in a cluster that has some, only an operator may change the members, or decide who is root.
/// See docs/internals/design/security.md#rights-to-backups.
struct OperatorRights {
  /// True if this member hosts or stores private data. Call it once the node has begun to open its services.
  std::function<bool()> has_private_data = [] { return false; };
  /// Succeeds if the caller is an operator. Otherwise it fails with ErrorCode::permission_denied.
  std::function<Status(const OperatorCaller&)> check = [](const OperatorCaller&) -> Status {
    return fail(ErrorCode::permission_denied, "permission denied: another member has data that this one does not know");
  };
};

struct OperatorCall {
  /// The completion callback. Call it at most once, on the loop. If it is destroyed without being called, the client is
  /// told that the member is stopping.
  using Done = std::function<void(const Result<std::string>&)>;

  bool needs_root = true;
  std::function<void(Buffer request, Done done)> serve{};
  /// Replaces the fields above, for a call that checks rights itself.
  std::function<void(Buffer request, const OperatorCaller& caller, Done done)> check_and_serve{};
  /// True for a call that transfers protected data, and that clients repeat continually. The audit log records it once
  /// a minute per connection. Other calls are recorded if they use kCommandMethod, or are denied.
  bool is_polled = false;
  /// True for a call that the recovery of a lost quorum needs. It shows no values. A member without a leader checks it
  /// against the users that it has applied, even if its log may change them: only the recovery can apply that log.
  bool is_for_recovery = false;
  /// With `needs_root`, the caller must also pass OperatorRights. Clear it only for a call that changes neither members
  /// nor users, and that shows private data only after a check of its own.
  bool needs_operator = true;
  /// With `needs_root`: returns true for the requests that the backup role may make too. Null if there are none.
  bool (*is_for_backup)(ByteView request) = nullptr;
};
/// Keyed by name, such as "ranges/list".
using OperatorCalls = std::map<std::string, OperatorCall, std::less<>>;

[[nodiscard]] std::string encode_operator_request(std::string_view name, ByteView request);
/// True if the encoded request names a call with OperatorCall::is_for_recovery.
[[nodiscard]] bool is_recovery_request(const OperatorCalls& calls, ByteView message);
/// True if the encoded request names a call that only an operator may make; see OperatorCall::needs_operator.
[[nodiscard]] bool needs_operator(const OperatorCalls& calls, ByteView message);
/// True if the backup role may make the encoded request with kCommandMethod; see OperatorCall::is_for_backup.
[[nodiscard]] bool is_backup_request(const OperatorCalls& calls, ByteView message);
/// Dispatches an encoded request to the call that it names. Fails with ErrorCode::foreign if this member has no such
/// call.
void serve_operator_request(const OperatorCalls& calls, const Buffer& message, const OperatorCaller& caller,
                            OperatorCall::Done done);

[[nodiscard]] std::string encode_operator_response(const Result<std::string>& response);
[[nodiscard]] Result<std::string> decode_operator_response(ByteView message);

}  // namespace quorate::service
