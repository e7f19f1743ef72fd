#pragma once
// I-40, I-45 An index has one decided value, and decided prefixes have no gaps (Lamport 2001, 2.1: "only a single value
// is chosen"). For every protocol. I-03 checks the same for the results of the state machines.

#include <algorithm>
#include <map>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class OneValuePerIndex : public Invariant {
 public:
  explicit OneValuePerIndex(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-40"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& /*core*/) override {
    const auto* commit = std::get_if<consensus::Commit>(&effect);
    if (commit == nullptr) {
      return {};
    }
    LogIndex& committed = committed_[replica];
    LogIndex at = std::max(committed, logs_.base_of(replica)).next();
    committed = commit->up_to;
    for (; at <= commit->up_to; at = at.next()) {
      const Term term = logs_.term_at(replica, at);
      const std::string where = "node " + std::to_string(replica.node) + " of group " +
                                std::to_string(replica.group.value()) + " commits " + std::to_string(at.value());
      if (term.is_none()) {
        return where + ", which its log does not hold";
      }
      const std::uint64_t value = logs_.value_of(replica.group, {at, term});
      const auto [decided, is_new] = decided_.try_emplace({replica.group, at}, value, term);
      if (!is_new && decided->second.first != value) {
        return where + " with the value of term " + std::to_string(term.value()) +
               ", but another node committed that of term " + std::to_string(decided->second.second.value());
      }
    }
    return {};
  }

  void on_ended(const EndedReplicas& ended) override {
    std::erase_if(committed_, [&](const auto& item) { return ended.contains(item.first); });
  }

 private:
  const LogTracker& logs_;
  std::map<ReplicaId, LogIndex> committed_;  ///< each replica's commit index in its current incarnation
  std::map<std::pair<GroupId, LogIndex>, std::pair<std::uint64_t, Term>> decided_;
};

}  // namespace quorate::sim
