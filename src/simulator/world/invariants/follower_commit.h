#pragma once
// I-44 A follower commits only what a leader has committed, in a term that the follower has accepted (Junqueira, Reed
// and Serafini 2011: a follower delivers on COMMIT; ZOOKEEPER-3911). I-40 checks that the follower's log has these
// entries. Applies to protocols in which two logs that share an entry id are identical up to that entry.

#include <algorithm>
#include <map>

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class FollowerCommit : public Invariant {
 public:
  [[nodiscard]] std::string_view id() const override { return "I-44"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    if (const auto* change = std::get_if<consensus::RoleChanged>(&effect); change != nullptr) {
      leads_[replica] = change->to == consensus::Role::leader ? change->term : Term();
    }
    const auto* commit = std::get_if<consensus::Commit>(&effect);
    if (commit == nullptr) {
      return {};
    }
    // Use the role tracked in `leads_`: the core's status is from the end of the step, when the role may have changed.
    std::map<Term, LogIndex>& by_leaders = committed_[replica.group];
    if (const Term leads = leads_[replica]; !leads.is_none()) {
      by_leaders[leads] = std::max(by_leaders[leads], commit->up_to);
      return {};
    }
    const Term accepted = core.status().term;
    const auto later = by_leaders.upper_bound(accepted);
    const bool is_known =
        std::any_of(by_leaders.begin(), later, [&](const auto& leader) { return leader.second >= commit->up_to; });
    return is_known ? ""
                    : "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
                          " commits " + std::to_string(commit->up_to.value()) + ", which no leader up to its term " +
                          std::to_string(accepted.value()) + " has committed";
  }

  void on_ended(const EndedReplicas& ended) override {
    std::erase_if(leads_, [&](const auto& one) { return ended.contains(one.first); });
  }

 private:
  std::map<ReplicaId, Term> leads_;  ///< the term in which each replica leads; none: it does not lead
  /// The index that the leader of each term has committed.
  std::map<GroupId, std::map<Term, LogIndex>> committed_;
};

}  // namespace quorate::sim
