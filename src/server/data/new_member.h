#pragma once
// Creates the data directory of one member of a new cluster that begins with the data of another one.
//
// Invariants:
//   1. The directory appears complete, by a rename, or not at all.
//   2. Existing files are never overwritten.
//   3. Members with the same MemberPlan::restored begin with the same log, after one entry that no member has. Their
//      links refuse members that began with another state, or with none.
// For commands; blocking.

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

namespace quorate::server {

struct MemberPlan {
  const MemberOptions* options = nullptr;  ///< completed; name, directories, initial cluster and token are used
  const consensus::Protocol* protocol = nullptr;
  ClusterIdentity identity;
  std::uint64_t restored = 0;  ///< a hash of the data that the cluster begins with
};

struct NewGroup {
  GroupId group;
  const consensus::Protocol* protocol = nullptr;
  /// Writes the state at group::kRestoredEntry, in the space of group::kFirstGeneration.
  std::function<Status(group::RecordSink&)> write_records;
  /// Commands that the group executes after that state, in order.
  std::vector<Buffer> later{};
  std::vector<quorum::VoterWeight> weights{};  ///< the weights of the group's voters; empty: majorities decide
};

/// ErrorCode::already_exists: the directory is not empty. `options` must outlive the plan. `given`: the members, if
/// they are not those of the flags.
[[nodiscard]] Result<MemberPlan> plan_member(const MemberOptions& options, std::optional<ClusterIdentity> given = {});

/// Checks the directories: fails if create_member() would fail because of them. Leaves no data there.
[[nodiscard]] Status try_directories(const MemberPlan& plan);

/// Returns the id of the new cluster.
[[nodiscard]] Result<ClusterId> create_member(const MemberPlan& plan, std::span<const NewGroup> groups);

}  // namespace quorate::server
