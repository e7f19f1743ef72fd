#pragma once
// I-05 An entry that a leader commits is durable on a quorum of the current configuration (Ongaro and Ousterhout 2014,
// 5.3; thesis 4.3). A joint configuration needs a quorum in both halves. For protocols that commit when a quorum has
// the entry on disk, as all consensus protocols do.
//
// In protocols whose entry ids do not identify a log prefix, a new leader may learn decided entries from other
// replicas. Such entries were already checked when they were first decided. A copy that a damaged disk has lost still
// counts: it was acknowledged before, and the faults leave enough other copies.

#include <algorithm>
#include <map>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/invariants/phase_2_quorum.h"
#include "simulator/world/log_tracker.h"
#include "simulator/world/membership_tracker.h"

namespace quorate::sim {

class DurableOnQuorum : public Invariant {
 public:
  /// `memberships` is null for protocols in which a membership change takes effect only once it is committed. In those
  /// protocols a leader may also commit decided entries that it learned from other replicas.
  explicit DurableOnQuorum(const LogTracker& logs, const MembershipTracker* memberships, quorum::PhaseSizes sizes = {})
      : logs_(logs), memberships_(memberships), sizes_(sizes) {}
  [[nodiscard]] std::string_view id() const override { return "I-05"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    if (const auto* change = std::get_if<consensus::RoleChanged>(&effect); change != nullptr) {
      roles_[replica] = change->to;
    }
    const auto* commit = std::get_if<consensus::Commit>(&effect);
    if (commit == nullptr) {
      return {};
    }
    // Use the tracked role and membership rather than the core's status, which is from the end of the step: both may
    // have changed after the commit.
    const EntryId id{commit->up_to, logs_.term_at(replica, commit->up_to)};
    if (roles_[replica] != consensus::Role::leader || id.term == Term()) {
      return {};
    }
    const consensus::Membership members =
        memberships_ != nullptr ? memberships_->of(replica).back().membership : core.status().membership;
    const auto has = [&](NodeId node) {
      const ReplicaId other{node.value(), replica.group};
      return logs_.has_durably(other, id) || logs_.has_lost(other, id);
    };
    LogIndex& verified = verified_[replica.group];
    if (is_phase_2_quorum(members, sizes_, has)) {
      verified = std::max(verified, id.index);
      return {};
    }
    if (memberships_ == nullptr && id.index <= verified) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " commits " + std::to_string(id.index.value()) + " of term " +
           std::to_string(id.term.value()) + " in group " + std::to_string(replica.group.value()) +
           ", which is not durable on a quorum";
  }

  void on_ended(const EndedReplicas& ended) override {
    std::erase_if(roles_, [&](const auto& one) { return ended.contains(one.first); });
  }

 private:
  const LogTracker& logs_;
  const MembershipTracker* const memberships_;
  const quorum::PhaseSizes sizes_;
  std::map<ReplicaId, consensus::Role> roles_;
  std::map<GroupId, LogIndex> verified_;  ///< the highest commit index that was found durable on a quorum
};

}  // namespace quorate::sim
