#pragma once
// I-20 A leader appends a membership change only after it has committed the previous change and an entry of its own
// term (M-01; Ongaro, "bug in single-server membership changes", 2015). Two consecutive memberships never have disjoint
// majorities (thesis 4.1 and 4.3). For protocols whose entry ids identify a log prefix.

#include <algorithm>
#include <iterator>
#include <vector>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/invariants/phase_2_quorum.h"
#include "simulator/world/log_tracker.h"
#include "simulator/world/membership_tracker.h"

namespace quorate::sim {

class OneChangeAtATime : public Invariant {
 public:
  OneChangeAtATime(const LogTracker& logs, const MembershipTracker& memberships)
      : logs_(logs), memberships_(memberships) {}
  [[nodiscard]] std::string_view id() const override { return "I-20"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* persist = std::get_if<consensus::Persist>(&effect);
    const std::optional<MembershipTracker::Version> now =
        persist == nullptr ? std::nullopt : memberships_.new_latest(replica, *persist);
    const MembershipTracker::Version& before = memberships_.of(replica).back();
    if (!now || now->id.index <= before.id.index) {
      return {};
    }
    const consensus::CoreStatus status = core.status();
    if (status.role != consensus::Role::leader || now->id.term != status.term) {
      return {};
    }
    const std::string who = "node " + std::to_string(replica.node) + " leads group " +
                            std::to_string(replica.group.value()) + " and changes its members at " +
                            std::to_string(now->id.index.value());
    if (before.id.index > status.commit) {
      return who + ", while the change at " + std::to_string(before.id.index.value()) + " is not committed";
    }
    if (logs_.term_at(replica, status.commit) != status.term) {
      return who + " before it has committed an entry of its own term";
    }
    return share_a_node(before.membership, now->membership)
               ? std::string()
               : who + " so that a majority of the new ones needs nobody of one of those before";
  }

 private:
  /// True if every quorum of `a` shares a node with every quorum of `b`. Tries all sets of nodes.
  static bool share_a_node(const consensus::Membership& a, const consensus::Membership& b) {
    std::vector<NodeId> nodes = a.all_nodes();
    std::ranges::copy_if(b.all_nodes(), std::back_inserter(nodes), [&a](NodeId node) { return !a.contains(node); });
    for (std::uint64_t set = 0; set < std::uint64_t{1} << nodes.size(); ++set) {
      const auto in_set = [&](NodeId node) {
        return (set >> (std::ranges::find(nodes, node) - nodes.begin()) & 1U) != 0;
      };
      const auto in_rest = [&](NodeId node) { return !in_set(node); };
      if (is_phase_2_quorum(a, {}, in_set) && is_phase_2_quorum(b, {}, in_rest)) {
        return false;
      }
    }
    return true;
  }

  const LogTracker& logs_;
  const MembershipTracker& memberships_;
};

}  // namespace quorate::sim
