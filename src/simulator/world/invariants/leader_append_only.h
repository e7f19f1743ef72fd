#pragma once
// I-11 Leader append-only: a leader never removes or replaces entries of its own log (Ongaro and Ousterhout 2014,
// figure 3). For protocols whose entry ids identify a log prefix. In other protocols, a leader may learn that another
// value was decided at an index.

#include <algorithm>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class LeaderAppendOnly : public Invariant {
 public:
  explicit LeaderAppendOnly(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-11"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    if (persist == nullptr ||
        !std::ranges::any_of(persist->ops, [&](const auto& op) { return removes_entry(replica, op); })) {
      return {};
    }
    if (core.status().role != consensus::Role::leader) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " leads group " + std::to_string(replica.group.value()) +
           " and removes entries of its own log";
  }

 private:
  [[nodiscard]] bool removes_entry(const ReplicaId& replica, const consensus::PersistOp& op) const {
    if (const auto* put = std::get_if<consensus::Put>(&op)) {
      return logs_.term_at(replica, put->entry.id.index) != Term();
    }
    const auto* cut = std::get_if<consensus::TruncateFrom>(&op);
    return cut != nullptr && logs_.term_at(replica, cut->index) != Term();
  }

  const LogTracker& logs_;
};

}  // namespace quorate::sim
