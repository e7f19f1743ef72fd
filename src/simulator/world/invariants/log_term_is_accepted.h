#pragma once
// I-38 No log has an entry of a term that its replica has not accepted: the current epoch is never above the accepted
// one (Junqueira, Reed and Serafini 2011; ZOOKEEPER-1653, 2307, 4269). For protocols whose entry ids identify a log
// prefix.

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class LogTermIsAccepted : public Invariant {
 public:
  [[nodiscard]] std::string_view id() const override { return "I-38"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    if (persist == nullptr) {
      return {};
    }
    const Term accepted = core.status().term;
    for (const consensus::PersistOp& op : persist->ops) {
      const auto* put = std::get_if<consensus::Put>(&op);
      if (put != nullptr && put->entry.id.term > accepted) {
        return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
               " writes " + std::to_string(put->entry.id.index.value()) + " of term " +
               std::to_string(put->entry.id.term.value()) + ", but has accepted only term " +
               std::to_string(accepted.value());
      }
    }
    return {};
  }
};

}  // namespace quorate::sim
