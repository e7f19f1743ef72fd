#pragma once
// Creates the data directory of one member of a new cluster, initialized with restored or imported data.
//
// Invariants:
//   1. The directory appears atomically, by a rename.
//   2. Existing files are never overwritten.
//   3. Members with the same MemberPlan::restored start with the same log: an empty one, as if its single entry had
//      been compacted away. They reject peers that started from a different state or from an empty one.
// Used by commands; blocking.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "group/state_machine/record_sink.h"
#include "server/config/options.h"
#include "server/members/identity.h"
#include "wal/log.h"

namespace quorate::server {

struct MemberPlan {
  /// Must have passed complete_options(). Only the name, directories, initial cluster and token are used.
  const MemberOptions* options = nullptr;
  const consensus::Protocol* protocol = nullptr;
  ClusterIdentity identity;
  std::uint64_t restored = 0;  ///< a hash of the cluster's initial data
  /// If set, a closed record store with the groups' records, on the same file system. It is moved into the directory.
  std::string engine{};
};

struct NewGroup {
  GroupId group;
  const consensus::Protocol* protocol = nullptr;
  /// Writes the state as of group::kRestoredEntry, in the record space of group::kFirstGeneration. Optional.
  std::function<Status(group::RecordSink&)> write_records;
  /// Commands that the group applies on top of that state, in order.
  std::vector<Buffer> later{};
  std::vector<quorum::VoterWeight> weights{};  ///< the weights of the group's voters; empty: majority quorums
  std::vector<NodeId> voters{};                ///< empty: the group has the members of the cluster
  /// If set, the group continues with this log instead of starting anew. `write_records` must then match it.
  std::vector<wal::LogOp> kept_log{};
};

/// Prepares to create a member. Fails with ErrorCode::already_exists if the directory is not empty. `options` must
/// outlive the plan. If set, `given` overrides the members from the flags.
[[nodiscard]] Result<MemberPlan> plan_member(const MemberOptions& options, std::optional<ClusterIdentity> given = {});

/// Checks that create_member() can write to the directories. Leaves no data behind.
[[nodiscard]] Status try_directories(const MemberPlan& plan);

/// Creates the member's data directory with `groups` in it. Returns the id of the new cluster.
[[nodiscard]] Result<ClusterId> create_member(const MemberPlan& plan, std::span<const NewGroup> groups);

}  // namespace quorate::server
