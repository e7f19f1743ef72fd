#pragma once
// The commands of the key-value store (docs/internals/formats/command.md).

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/version.h"
#include "etcd/auth/caller.h"
#include "group/state_machine/command.h"

namespace quorate::etcd::store {

using group::RequestOrigin;

enum class CommandKind : std::uint8_t {
  put = 1,           ///< etcdserverpb.PutRequest
  delete_range = 2,  ///< etcdserverpb.DeleteRangeRequest
  txn = 3,           ///< etcdserverpb.TxnRequest
  compact = 4,       ///< etcdserverpb.CompactionRequest
  /// etcdserverpb.LeaseGrantRequest with its ID filled in. The header's `decided` field holds the TTL in seconds.
  lease_grant = 5,
  lease_revoke = 6,    ///< etcdserverpb.LeaseRevokeRequest; an expiry also carries a term, see expired_in()
  alarm = 7,           ///< etcdserverpb.AlarmRequest (ACTIVATE or DEACTIVATE)
  publish_member = 8,  ///< etcdserverpb.Member: the origin's name, client URLs and running version
  // since version 1
  raise_version = 9,  ///< VersionRaise (records/version_record.h): raises the cluster version
  // 10 is reserved for tests
  auth = 11,       ///< one byte auth::Operation, then an auth::Request (etcd/auth/messages.h)
  as_caller = 12,  ///< wraps a command of another kind with its caller (etcd/auth/caller.h)
  // since version 3
  standby = 13,  ///< a StandbyCommand (standby.h)
  // since version 4
  lease_checkpoint = 14,  ///< group/state_machine/lease_checkpoint.h
};

/// The first version that can apply commands of this kind, or nullopt if the kind is unknown.
[[nodiscard]] constexpr std::optional<quorate::Version> first_version_of(std::uint8_t kind) {
  switch (static_cast<CommandKind>(kind)) {
    case CommandKind::put:
    case CommandKind::delete_range:
    case CommandKind::txn:
    case CommandKind::compact:
    case CommandKind::lease_grant:
    case CommandKind::lease_revoke:
    case CommandKind::alarm:
    case CommandKind::publish_member: return 0;
    case CommandKind::raise_version:
    case CommandKind::auth:
    case CommandKind::as_caller: return 1;
    case CommandKind::standby: return 3;
    case CommandKind::lease_checkpoint: return 4;
  }
  return std::nullopt;
}

/// Like first_version_of(kind), but also inspects `request`, which may hold a wrapped command or an auth operation.
[[nodiscard]] std::optional<quorate::Version> first_version_of(std::uint8_t kind, ByteView request);

struct Command : group::Command {
  auth::Caller caller;
};

/// For the revocation of an expired lease, returns the term of the leader that saw the lease expire. The command takes
/// effect only if its log entry has this term, so a deposed leader cannot revoke a lease that its successor renewed.
/// Returns the none term if a client requested the revocation.
[[nodiscard]] inline Term expired_in(const group::CommandHeader& lease_revoke) { return Term(lease_revoke.decided); }

/// Like group::decode_command, but also fails on an unknown kind. An as_caller command is unwrapped and returned with
/// the inner kind. `runs_as` is the version that this node runs as.
[[nodiscard]] Result<Command> decode_command(ByteView bytes, quorate::Version runs_as = kNewestVersion);

/// True if the encoded command enables authentication, or may take a login or the root role away from a user.
[[nodiscard]] bool restricts_access(ByteView bytes);

/// If the encoded command is a login, returns it with its token overwritten. A token is in no record, so a backup
/// needs none, and its reader could use it to act as that user.
[[nodiscard]] std::optional<std::string> without_token(ByteView bytes);

}  // namespace quorate::etcd::store
