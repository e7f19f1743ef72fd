#pragma once
// I-37 Primary integrity (Junqueira, Reed and Serafini 2011, section 3). A leader is established when it has committed
// an entry of its own term. Its log then has every entry of a lower term that is or will ever be committed. So from
// then on, no entry of a lower term is committed at or after the leader's first index. For protocols whose entry ids
// identify a log prefix.

#include <map>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class PrimaryIntegrity : public Invariant {
 public:
  explicit PrimaryIntegrity(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-37"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    std::map<Term, Lead>& leads = leads_[replica.group];
    if (const auto* persist = std::get_if<consensus::Persist>(&effect)) {
      const consensus::CoreStatus status = core.status();
      for (const consensus::PersistOp& op : persist->ops) {
        const auto* put = std::get_if<consensus::Put>(&op);
        if (put != nullptr && status.role == consensus::Role::leader && put->entry.id.term == status.term) {
          leads.try_emplace(status.term, Lead{.first = put->entry.id.index});
          break;
        }
      }
      return {};
    }
    const auto* commit = std::get_if<consensus::Commit>(&effect);
    const Term term = commit == nullptr ? Term() : logs_.term_at(replica, commit->up_to);
    if (term.is_none()) {
      return {};
    }
    if (const auto own = leads.find(term); own != leads.end()) {
      own->second.is_established = true;
    }
    for (auto later = leads.upper_bound(term); later != leads.end(); ++later) {
      if (later->second.is_established && commit->up_to >= later->second.first) {
        return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
               " commits " + std::to_string(commit->up_to.value()) + " of term " + std::to_string(term.value()) +
               ", but the leader of term " + std::to_string(later->first.value()) + " began at " +
               std::to_string(later->second.first.value());
      }
    }
    return {};
  }

 private:
  struct Lead {
    LogIndex first;  ///< the index of the leader's first entry in the term
    bool is_established = false;
  };

  const LogTracker& logs_;
  std::map<GroupId, std::map<Term, Lead>> leads_;
};

}  // namespace quorate::sim
