#pragma once
// I-01 Monotonicity: the term, the commit index and the applied index never decrease within an incarnation. The term
// does not decrease across incarnations either, because it was durable before any other node heard of it (Ongaro and
// Ousterhout 2014, 5.2; thesis 3.8). For every protocol. The exception is a replica that reports that disk damage has
// destroyed the record of its votes and acknowledgements.

#include <map>

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class Monotonicity : public Invariant {
 public:
  [[nodiscard]] std::string_view id() const override { return "I-01"; }

  [[nodiscard]] std::string on_status(std::uint64_t node, GroupId group, const consensus::CoreStatus& status,
                                      LogIndex applied) override {
    Seen& seen = seen_[{node, group}];
    if (status.loss.kind == consensus::Loss::Kind::promises) {
      seen.announced = Term();
    }
    std::string wrong;
    if (status.term < seen.announced) {
      wrong = "term went back from " + std::to_string(seen.announced.value()) + " to " +
              std::to_string(status.term.value());
    } else if (status.commit < seen.commit) {
      wrong = "commit went back from " + std::to_string(seen.commit.value()) + " to " +
              std::to_string(status.commit.value());
    } else if (applied < seen.applied) {
      wrong = "executed index went back";
    } else if (applied > status.commit) {
      wrong = "executed beyond its commit index";
    }
    seen.commit = status.commit;
    seen.applied = applied;
    if (status.role == consensus::Role::leader) {
      seen.announced = std::max(seen.announced, status.term);  // a leader's term is durable: others voted in it
    }
    return wrong.empty() ? wrong
                         : wrong + " at node " + std::to_string(node) + ", group " + std::to_string(group.value());
  }

  void on_ended(const EndedReplicas& ended) override {
    for (auto& [replica, seen] : seen_) {
      if (ended.contains({replica.first, replica.second})) {
        seen.commit = LogIndex();
        seen.applied = LogIndex();
      }
    }
  }
  void on_disk_replaced(std::uint64_t node) override {
    std::erase_if(seen_, [node](const auto& replica) { return replica.first.first == node; });
  }

 private:
  struct Seen {
    Term announced;
    LogIndex commit;
    LogIndex applied;
  };
  std::map<std::pair<std::uint64_t, GroupId>, Seen> seen_;
};

}  // namespace quorate::sim
