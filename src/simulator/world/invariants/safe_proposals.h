#pragma once
// I-43 A proposer proposes only safe values: no new value at an index that was decided in its own or a lower term
// (Lamport 2001, 2.2, P2b). Applies to every protocol. An index counts as decided when a leader has committed it.

#include <algorithm>
#include <map>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class SafeProposals : public Invariant {
 public:
  explicit SafeProposals(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-43"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    const auto* commit = std::get_if<consensus::Commit>(&effect);
    if (persist == nullptr && commit == nullptr) {
      return {};
    }
    const consensus::CoreStatus status = core.status();
    if (status.role != consensus::Role::leader) {
      return {};
    }
    std::map<Term, LogIndex>& decided = decided_[replica.group];
    if (commit != nullptr) {
      LogIndex& own = decided[status.term];
      own = std::max(own, commit->up_to);
      return {};
    }
    for (const consensus::PersistOp& op : persist->ops) {
      const auto* put = std::get_if<consensus::Put>(&op);
      if (put == nullptr || put->entry.id.term != status.term || logs_.value_of(replica.group, put->entry.id) != 0) {
        continue;  // not a new value: this leader or another one proposed it before
      }
      for (auto [term, up_to] : decided) {
        if (term <= status.term && put->entry.id.index <= up_to) {
          return "node " + std::to_string(replica.node) + " leads group " + std::to_string(replica.group.value()) +
                 " in term " + std::to_string(status.term.value()) + " and proposes a value at " +
                 std::to_string(put->entry.id.index.value()) + ", which was decided by the leader of term " +
                 std::to_string(term.value());
        }
      }
    }
    return {};
  }

 private:
  const LogTracker& logs_;
  std::map<GroupId, std::map<Term, LogIndex>> decided_;  ///< the commit index that the leader of each term reached
};

}  // namespace quorate::sim
