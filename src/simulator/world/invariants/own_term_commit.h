#pragma once
// I-14 A leader commits by counting replicas only for entries of its own term (Ongaro and Ousterhout 2014, 5.4.2,
// figure 8; R-01). For protocols whose entry ids identify a log prefix. In other protocols, each entry is decided
// separately, in any term.

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class OwnTermCommit : public Invariant {
 public:
  explicit OwnTermCommit(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-14"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* commit = std::get_if<consensus::Commit>(&effect);
    if (commit == nullptr) {
      return {};
    }
    const consensus::CoreStatus status = core.status();
    const Term term = logs_.term_at(replica, commit->up_to);
    if (status.role != consensus::Role::leader || term == Term() || term == status.term) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " leads group " + std::to_string(replica.group.value()) +
           " in term " + std::to_string(status.term.value()) + " and commits " + std::to_string(commit->up_to.value()) +
           ", whose last entry is of term " + std::to_string(term.value());
  }

 private:
  const LogTracker& logs_;
};

}  // namespace quorate::sim
