#pragma once
// I-17 Check quorum: a leader that does not hear from a quorum steps down (thesis 6.2). Its clients then learn that it
// is partitioned, and it stops rejecting other candidates. For every protocol whose leaders check their quorum.
//
// The limit is two election timeouts. It starts when the node begins to lead these voters, or when it resumes after a
// pause or after quiescing. A quiesced leader receives no messages, so it needs links to a quorum instead.

#include <algorithm>
#include <map>
#include <vector>

#include "simulator/sim/cluster.h"
#include "simulator/world/invariants/invariant.h"
#include "simulator/world/invariants/phase_2_quorum.h"

namespace quorate::sim {

class CheckQuorum : public Invariant {
 public:
  explicit CheckQuorum(Cluster& cluster)
      : cluster_(cluster), bound_(2 * cluster.election_timeout()), sizes_(cluster.settings().core.quorum_sizes) {}
  [[nodiscard]] std::string_view id() const override { return "I-17"; }

  void on_receive(const ReplicaId& replica, NodeId from) override { heard_[replica][from] = cluster_.now(); }

  [[nodiscard]] std::string on_status(std::uint64_t node, GroupId group, const consensus::CoreStatus& status,
                                      LogIndex /*applied*/) override {
    const ReplicaId replica{node, group};
    const Instant now = cluster_.now();
    if (status.role != consensus::Role::leader) {
      leads_.erase(replica);
      return {};
    }
    const Server& server = *cluster_.find_member(replica.id());
    Lead& lead = leads_[replica];
    if (lead.membership != status.membership) {
      lead = {.membership = status.membership, .since = now};
    }
    if (status.is_quiesced) {
      lead.since = has_linked_quorum(server, status.membership) ? now : lead.since;
    }
    if (now - bound_ < std::max(lead.since, server.paused_until)) {
      return {};
    }
    const auto hears = [&](NodeId other) { return other == NodeId(node) || now - heard_[replica][other] < bound_; };
    if (is_phase_2_quorum(status.membership, sizes_, hears)) {
      return {};
    }
    return "node " + std::to_string(node) + " leads group " + std::to_string(group.value()) +
           " and has not reached a quorum for two election timeouts";
  }

  void on_ended(const EndedReplicas& ended) override {
    std::erase_if(leads_, [&](const auto& one) { return ended.contains(one.first); });
    std::erase_if(heard_, [&](const auto& one) { return ended.contains(one.first); });
  }

 private:
  struct Lead {
    consensus::Membership membership;
    Instant since;  ///< when the leader was first seen with this membership
  };

  [[nodiscard]] bool has_linked_quorum(const Server& server, const consensus::Membership& membership) const {
    const std::vector<peer::LinkStatus> links = server.host().links();
    return is_phase_2_quorum(membership, sizes_, [&](NodeId other) {
      return other == server.id() ||
             std::ranges::any_of(links, [other](const auto& link) { return link.node == other && link.up; });
    });
  }

  Cluster& cluster_;
  const Duration bound_;
  const quorum::PhaseSizes sizes_;
  std::map<ReplicaId, Lead> leads_;
  std::map<ReplicaId, std::map<NodeId, Instant>> heard_;
};

}  // namespace quorate::sim
