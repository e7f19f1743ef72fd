#pragma once
// Decides the next step of the recovery of a lost quorum, from the surveys of all members that respond
// (docs/internals/design/recovery.md#quorum-loss). The caller keeps no state, so anyone can continue after an
// interruption: survey, plan, deliver, and repeat until no step is left.
//
// Invariants:
//   1. Each member either takes part or is declared lost, and no member that is declared lost is running.
//   2. The sources are chosen only from the logs of frozen members.
//   3. A source's log has every entry that a survivor knows to be committed.
//   4. A member accepts one choice of sources for each cluster id.
//   5. A member does not trust the caller's plan, because its own users may be stale. It accepts sources only if a
//      second member has accepted the caller too, and so never alone.
// Pure functions.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "cluster/recovery/survey.h"

namespace quorate::cluster {

struct RecoveryStep {
  struct Group {
    group::QuorumRecovery::Source source{};  ///< final only once all survivors are frozen
    std::string name{};
    bool has_quorum = false;  ///< the survivors have all of its committed entries
    bool is_applied = false;  ///< the state of the source shows its whole log
  };

  group::QuorumRecovery recovery{};
  /// The members that lack `recovery`. Deliver it in this order, and stop at the first failure. The first survivor then
  /// decides between two operators who act at the same time.
  std::vector<NodeId> receivers{};
  std::vector<Group> groups{};  ///< for the operator
};

/// Returns nullopt if each group has a quorum, and no recovery is in progress. The error says what prevents a recovery.
[[nodiscard]] Result<std::optional<RecoveryStep>> plan_recovery_step(std::span<const Survey> surveys,
                                                                     std::span<const NodeId> lost);

/// The state in which a member has found that the caller is root.
enum class Rights : std::uint8_t {
  local,         ///< its own, which may be stale
  linearizable,  ///< the cluster's; required while the member has a leader
};

/// Checks whether the member with the survey `own` may store `wanted`. `stored` is what it has stored so far.
[[nodiscard]] Status check_recovery(const Survey& own, const std::optional<group::QuorumRecovery>& stored,
                                    const group::QuorumRecovery& wanted, Rights rights);

/// Checks and stores `wanted`. Returns true if it is new: the node must then be opened again, with its cluster id.
/// Blocking.
[[nodiscard]] Result<bool> accept_recovery(const Survey& own, env::FileSystem& files,
                                           const group::QuorumRecovery& wanted, Rights rights);

}  // namespace quorate::cluster
