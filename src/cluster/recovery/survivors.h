#pragma once
// The operator's side of a recovery. From the surveys of the survivors, it finds the members that the operator has
// named, and takes the steps of recovery_step.h until the cluster serves again.
//
// The caller carries the calls, and keeps no state. Pure functions.

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/recovery/recovery_step.h"

namespace quorate::cluster {

struct LostMembers {
  std::vector<NodeId> nodes{};  ///< sorted
  /// The names that no member has. An earlier run may have removed those nodes. A misspelled name does no harm: the
  /// recovery then waits for the node that was meant.
  std::vector<std::string> unknown{};
};

/// Resolves a comma-separated list of names and ids. Fails if a name is ambiguous.
[[nodiscard]] Result<LostMembers> find_lost_members(std::span<const Survey> surveys, std::string_view names);

/// A sorted, comma-separated list. It leaves out the nodes that no survivor knows as members.
[[nodiscard]] std::string surveyed_names(std::span<const Survey> surveys, std::span<const NodeId> nodes);

/// Lets `receiver` call accept_recovery(), after it has checked the caller's rights in the given way.
using DeliverRecovery = std::function<Status(NodeId receiver, Rights rights, const group::QuorumRecovery& recovery)>;

/// Takes the next step, if there is one. `surveys` are fresh ones of those `survivors` that have responded. Succeeds
/// once each group has a leader on each survivor. After ErrorCode::busy, survey them again and repeat the call.
[[nodiscard]] Status advance_recovery(std::span<const Survey> surveys, std::span<const NodeId> survivors,
                                      std::span<const NodeId> lost, const DeliverRecovery& deliver);

}  // namespace quorate::cluster
