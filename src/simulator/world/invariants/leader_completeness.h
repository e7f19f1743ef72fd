#pragma once
// I-13 Leader completeness: the log of every leader is long enough to contain everything that was committed in lower
// terms (Ongaro and Ousterhout 2014, figure 3). Only the length of the log at the election is checked here; I-03
// compares the contents. Applies only to protocols with log matching (I-12). In the others, a new leader may lack
// decided entries and learn them later.

#include <map>

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class LeaderCompleteness : public Invariant {
 public:
  [[nodiscard]] std::string_view id() const override { return "I-13"; }

  [[nodiscard]] std::string on_status(std::uint64_t node, GroupId group, const consensus::CoreStatus& status,
                                      LogIndex /*applied*/) override {
    std::map<Term, LogIndex>& committed = committed_[group];
    if (status.role == consensus::Role::leader) {
      for (const auto& [term, index] : committed) {
        if (term < status.term && index > status.last) {
          return "node " + std::to_string(node) + " leads group " + std::to_string(group.value()) + " in term " +
                 std::to_string(status.term.value()) + " with a log up to " + std::to_string(status.last.value()) +
                 ", but " + std::to_string(index.value()) + " was committed by term " + std::to_string(term.value());
        }
      }
      LogIndex& own = committed[status.term];
      own = std::max(own, status.commit);
    }
    return {};
  }

 private:
  std::map<GroupId, std::map<Term, LogIndex>> committed_;  ///< the commit index that the leader of each term reached
};

}  // namespace quorate::sim
