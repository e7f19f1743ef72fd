#pragma once
// I-39 The entries of a term are contiguous in every log, and the first one is the no-op of its leader
// (Junqueira, Reed and Serafini 2011: zxids of an epoch are contiguous; ZOOKEEPER-4925). The last entry therefore
// determines the epoch of a whole history. For protocols whose entry ids identify a log prefix.

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class EpochWithoutGaps : public Invariant {
 public:
  explicit EpochWithoutGaps(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-39"; }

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
      const bool is_after_gap = previous.is_none() && before > logs_.base_of(replica);
      if (is_after_gap || (previous != id.term && put->entry.kind != consensus::EntryKind::noop)) {
        return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
               " writes " + std::to_string(id.index.value()) + " of term " + std::to_string(id.term.value()) +
               (is_after_gap ? " after a gap" : ", although the first entry of that term is missing");
      }
      last = id;
    }
    return {};
  }

 private:
  const LogTracker& logs_;
};

}  // namespace quorate::sim
