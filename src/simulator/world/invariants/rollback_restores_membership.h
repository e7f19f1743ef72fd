#pragma once
// I-23 When a replica removes or replaces a change of membership in its log, it uses the earlier membership from the
// same step on (thesis 4.1). For protocols whose entry ids identify a log prefix. In other protocols, no replica uses
// an uncommitted membership.

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/membership_tracker.h"

namespace quorate::sim {

class RollbackRestoresMembership : public Invariant {
 public:
  explicit RollbackRestoresMembership(const MembershipTracker& memberships) : memberships_(memberships) {}
  [[nodiscard]] std::string_view id() const override { return "I-23"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    if (persist == nullptr) {
      return {};
    }
    const MembershipTracker::Version& before = memberships_.of(replica).back();
    const std::optional<MembershipTracker::Version> now = memberships_.new_latest(replica, *persist);
    if (!now || now->id.index > before.id.index || now->membership == core.status().membership) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
           " no longer has the change at " + std::to_string(before.id.index.value()) +
           " in its log, but does not use the membership before it";
  }

 private:
  const MembershipTracker& memberships_;
};

}  // namespace quorate::sim
