#pragma once
// I-22 Learners and removed nodes are never counted. A new leader got enough votes or promises from the voters of its
// membership; in a joint one, from both halves (thesis 4.2.1). I-05 checks the same for commits. For protocols that
// elect by votes or promises.

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "consensus/quorum/phase_sizes.h"
#include "simulator/world/invariants/invariant.h"
#include "simulator/world/invariants/weighted_quorum.h"

namespace quorate::sim {

class OnlyVotersElect : public Invariant {
 public:
  OnlyVotersElect(const consensus::CoreFactory& protocol, const quorum::PhaseSizes& sizes)
      : promise_in_(protocol.promise_in), vote_of_(protocol.vote_of), sizes_(sizes) {}
  [[nodiscard]] std::string_view id() const override { return "I-22"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    if (const auto* send = std::get_if<consensus::Send>(&effect)) {
      note(replica, *send);
      return {};
    }
    const auto* change = std::get_if<consensus::RoleChanged>(&effect);
    if (change == nullptr || change->to != consensus::Role::leader) {
      return {};
    }
    const consensus::Membership membership = core.status().membership;
    const std::set<NodeId>& given = given_[{replica.group, change->term, replica.id()}];
    const auto is_elected_by = [&](const std::vector<NodeId>& voters) {
      const auto has_voted = [&](NodeId node) { return node == replica.id() || given.contains(node); };
      if (!membership.weights.empty()) {
        return is_quorum_by_weight(voters, membership, has_voted);
      }
      const auto yes = std::ranges::count_if(voters, has_voted);
      return static_cast<std::size_t>(yes) >= sizes_.phase_1_of(voters.size());
    };
    if (is_elected_by(membership.voters) &&
        (membership.outgoing_voters.empty() || is_elected_by(membership.outgoing_voters))) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " leads group " + std::to_string(replica.group.value()) +
           " in term " + std::to_string(change->term.value()) + ", but too few voters elected it";
  }

 private:
  void note(const ReplicaId& replica, const consensus::Send& send) {
    if (vote_of_ != nullptr) {
      const std::optional<consensus::Vote> vote = vote_of_(send.message.view());
      if (vote && vote->kind != consensus::Vote::Kind::requested) {
        given_[{replica.group, vote->term, send.to}].insert(replica.id());
      }
    } else if (promise_in_ != nullptr) {
      const std::optional<consensus::ImpliedPromise> promise = promise_in_(send.message.view());
      if (promise && promise->kind == consensus::ImpliedPromise::Kind::promised) {
        given_[{replica.group, promise->term, send.to}].insert(replica.id());
      }
    }
  }

  std::optional<consensus::ImpliedPromise> (*promise_in_)(ByteView message);
  std::optional<consensus::Vote> (*vote_of_)(ByteView message);
  const quorum::PhaseSizes sizes_;
  /// The nodes that voted for each (group, term, candidate).
  std::map<std::tuple<GroupId, Term, NodeId>, std::set<NodeId>> given_;
};

}  // namespace quorate::sim
