#pragma once
// I-21 A replica uses the latest membership in its own log, committed or not (thesis 4.1). Protocols whose entry ids do
// not identify a log prefix decide each slot separately; there a replica uses the latest membership that it has
// committed.

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/membership_tracker.h"

namespace quorate::sim {

class MembershipMatchesLog : public Invariant {
 public:
  MembershipMatchesLog(const MembershipTracker& memberships, bool uses_uncommitted)
      : memberships_(memberships), uses_uncommitted_(uses_uncommitted) {}
  [[nodiscard]] std::string_view id() const override { return "I-21"; }

  [[nodiscard]] std::string on_status(std::uint64_t node, GroupId group, const consensus::CoreStatus& status,
                                      LogIndex /*applied*/) override {
    const ReplicaId replica{node, group};
    const MembershipTracker::Version& version =
        uses_uncommitted_ ? memberships_.of(replica).back() : memberships_.in_force_at(replica, status.commit);
    if (version.membership == status.membership) {
      return {};
    }
    return "node " + std::to_string(node) + " of group " + std::to_string(group.value()) +
           " does not use the membership that its log has at " + std::to_string(version.id.index.value());
  }

 private:
  const MembershipTracker& memberships_;
  const bool uses_uncommitted_;
};

}  // namespace quorate::sim
