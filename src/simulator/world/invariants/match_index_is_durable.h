#pragma once
// I-15 Every entry up to the match index that the leader records for a member is durable at that member (Ongaro and
// Ousterhout 2014, figure 2, matchIndex). The leader relies on that when it commits, and when it removes entries that
// all members have. Applies to every protocol whose leaders count acknowledgements.
//
// A member in a later term may have removed entries that it had acknowledged. In that case the leader is already
// deposed, without knowing it.

#include <map>
#include <optional>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class MatchIndexIsDurable : public Invariant {
 public:
  explicit MatchIndexIsDurable(const LogTracker& logs) : logs_(logs) {}
  [[nodiscard]] std::string_view id() const override { return "I-15"; }

  [[nodiscard]] std::string on_status(std::uint64_t node, GroupId group, const consensus::CoreStatus& status,
                                      LogIndex /*applied*/) override {
    terms_[{node, group}] = status.term;
    return {};
  }

  [[nodiscard]] std::string on_progress(const ReplicaId& leader,
                                        std::span<const consensus::MemberProgress> members) override {
    for (const consensus::MemberProgress& member : members) {
      const ReplicaId other{member.node.value(), leader.group};
      const auto term = terms_.find(other);
      if (term != terms_.end() && term->second <= terms_[leader] && !has(leader, other, member.settled)) {
        return "node " + std::to_string(leader.node) + " leads group " + std::to_string(leader.group.value()) +
               " and believes that node " + std::to_string(other.node) + " has everything up to " +
               std::to_string(member.settled.value());
      }
    }
    return {};
  }

  void on_ended(const EndedReplicas& ended) override {
    std::erase_if(terms_, [&](const auto& one) { return ended.contains(one.first); });
  }

 private:
  [[nodiscard]] bool has(const ReplicaId& leader, const ReplicaId& member, LogIndex index) const {
    const Term led = logs_.term_at(leader, index);
    if (led.is_none() || index <= logs_.base_of(member)) {
      return true;  // an entry that has been compacted away cannot be checked
    }
    const EntryId own{index, logs_.term_at(member, index)};
    const bool is_durable = !own.term.is_none() && logs_.has_durably(member, own) &&
                            logs_.value_of(leader.group, own) == logs_.value_of(leader.group, {index, led});
    return is_durable || logs_.has_lost(member, {index, led});
  }

  const LogTracker& logs_;
  std::map<ReplicaId, Term> terms_;  ///< the last known term of each live replica
};

}  // namespace quorate::sim
