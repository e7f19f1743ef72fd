#pragma once
// `quorate snapshot restore`: creates the data directory of one member of a new cluster from a snapshot file. An
// incomplete snapshot file is rejected. server/members/new_member.h lists the other invariants. Owned by the command,
// on its thread; blocking.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "group/state_machine/record_sink.h"
#include "node/context/service.h"
#include "server/config/options.h"
#include "server/members/identity.h"

namespace quorate::etcd {

inline constexpr GroupId kRestoredGroup = node::kFirstGroup;  ///< a backup contains one group

/// Says where a standby continues in the log of the etcd that it follows (etcd/store/standby.h).
struct StandbyOrigin {
  ClusterId cluster;  ///< etcd's; the standby takes it, because some clients refuse another id
  std::uint64_t learner = 0;
  std::uint64_t index = 0;
};

struct RestoreOptions {
  std::string file;
  bool needs_checksum = true;
  /// An amount to add to the snapshot's revision; all earlier revisions are marked as compacted. So clients that saw
  /// later revisions of the lost cluster get a compaction error. If 0, revisions continue where the snapshot ends.
  std::int64_t bump_revision = 0;
  /// Commands that the new cluster applies on top of the snapshot, in order.
  std::vector<Buffer> commands_to_replay;
  server::MemberOptions member;                       ///< with all defaults filled in
  std::optional<server::ClusterIdentity> identity{};  ///< if set, replaces name, initial cluster and token
  /// If set, identifies the restored data instead of the file's hash. Two files with the same data can have different
  /// hashes if another program has rewritten one.
  std::optional<std::uint32_t> content_hash{};
  std::optional<StandbyOrigin> standby{};
};

struct RestoredMember {
  std::int64_t revision = 1;
  ClusterId cluster;
  NodeId member;
};

/// Creates the member's data directory from the snapshot. Users, roles and the auth revision are restored, and
/// authentication stays enabled if it was. Fails with `already_exists` if the directory is not empty, and with
/// `corrupt` if the file is damaged or a revision is missing. Other error codes indicate disk errors.
[[nodiscard]] Result<RestoredMember> restore_snapshot(const RestoreOptions& options);

/// Writes the records of an empty store, for a new member that holds only another service's data.
[[nodiscard]] Status write_empty_store(group::RecordSink& sink);

}  // namespace quorate::etcd
