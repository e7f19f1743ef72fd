#pragma once
// I-41 All replicas that write an entry with the same index and term write the same value. See Lamport 2001, 2.2 (a
// proposal has one value), and Ongaro and Ousterhout 2014, 5.3 (a leader creates at most one entry with a given index
// in a given term). For every protocol.

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class OneValuePerTerm : public Invariant {
 public:
  explicit OneValuePerTerm(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-41"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& /*core*/) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    if (persist == nullptr) {
      return {};
    }
    for (const consensus::PersistOp& op : persist->ops) {
      const auto* put = std::get_if<consensus::Put>(&op);
      const std::uint64_t known = put == nullptr ? 0 : logs_.value_of(replica.group, put->entry.id);
      if (known != 0 && known != LogTracker::value_of(put->entry)) {
        return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
               " writes " + std::to_string(put->entry.id.index.value()) + " of term " +
               std::to_string(put->entry.id.term.value()) + " with another value than before";
      }
    }
    return {};
  }

 private:
  const LogTracker& logs_;
};

}  // namespace quorate::sim
