#pragma once
// I-12 Log matching: if two logs have an entry with the same index and term, they are equal up to it (Ongaro and
// Ousterhout 2014, figure 3). This class checks that an entry has the same predecessor in every log. The rest follows
// by induction. Checked only for protocols that guarantee this property.

#include <map>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class LogMatching : public Invariant {
 public:
  explicit LogMatching(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-12"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& /*core*/) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    if (persist == nullptr) {
      return {};
    }
    EntryId last;  // the last entry of this write so far
    for (const consensus::PersistOp& op : persist->ops) {
      const auto* put = std::get_if<consensus::Put>(&op);
      if (put == nullptr) {
        continue;
      }
      const EntryId id = put->entry.id;
      const LogIndex before = id.index.previous();
      const Term previous = last.index == before ? last.term : logs_.term_at(replica, before);
      const auto [known, is_new] = previous_.try_emplace({replica.group, id.index, id.term}, previous);
      if (!is_new && known->second != previous) {
        return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
               " writes " + std::to_string(id.index.value()) + " of term " + std::to_string(id.term.value()) +
               " after an entry of term " + std::to_string(previous.value()) + ", others after one of term " +
               std::to_string(known->second.value());
      }
      last = id;
    }
    return {};
  }

 private:
  using Key = std::tuple<GroupId, LogIndex, Term>;
  const LogTracker& logs_;
  std::map<Key, Term> previous_;  ///< for each entry that was ever written, the term of the entry before it
};

}  // namespace quorate::sim
