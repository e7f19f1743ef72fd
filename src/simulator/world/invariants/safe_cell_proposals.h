#pragma once
// Three invariants for protocols that have no log and implement CoreFactory::promise_in:
// - I-41 At most one value is proposed for a cell in a ballot.
// - I-43 If a quorum has durably accepted a value, later ballots propose only that value (Lamport 2001, 2.2, P2b).
// - I-05 A decided value was accepted by a quorum.
//
// A proposer's own acceptor sends no message when it accepts. So its acceptance is assumed when the value is decided.

#include <map>
#include <ranges>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "consensus/quorum/phase_sizes.h"
#include "simulator/world/invariants/promise_kept.h"

namespace quorate::sim {

class SafeCellProposals : public Invariant {
 public:
  explicit SafeCellProposals(PromiseKept::PromiseIn promise_in, quorum::PhaseSizes sizes = {})
      : promise_in_(promise_in), sizes_(sizes) {}
  [[nodiscard]] std::string_view id() const override { return "I-43"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const std::size_t quorum = quorum_of(core);
    const auto* send = std::get_if<consensus::Send>(&effect);
    const std::optional<consensus::ImpliedPromise> promise =
        send == nullptr ? std::nullopt : promise_in_(send->message.view());
    if (!promise || promise->kind == consensus::ImpliedPromise::Kind::promised) {
      return {};
    }
    const Cell cell{replica.group, std::string(promise->cell)};
    const Ballot ballot{promise->term, promise->incarnation};
    if (promise->kind == consensus::ImpliedPromise::Kind::proposed) {
      return check_proposal(replica, cell, ballot, std::string(promise->value));
    }
    held_.insert({replica, send->after, cell, ballot});
    if (send->after <= durable_[replica]) {
      release(replica, quorum);
    }
    quorum_ = quorum;
    return {};
  }

  [[nodiscard]] std::string on_chosen(const ReplicaId& replica, const consensus::Chosen& chosen,
                                      const consensus::Core& core) override {
    return check_decided(replica, {replica.group, std::string(chosen.cell.view())}, std::string(chosen.value.view()),
                         quorum_of(core));
  }

  void on_durable(const ReplicaId& replica, WriteSeq write_seq) override {
    durable_[replica] = write_seq;
    release(replica, quorum_);
  }

  void on_ended(const EndedReplicas& ended) override {
    std::erase_if(held_, [&](const auto& held) { return ended.contains(std::get<0>(held)); });
    std::erase_if(durable_, [&](const auto& one) { return ended.contains(one.first); });
  }

 private:
  using Cell = std::pair<GroupId, std::string>;
  using Ballot = std::pair<Term, Incarnation>;
  struct Proposal {
    std::string value;
    std::set<std::uint64_t> accepted;  ///< the nodes that have durably accepted, without the proposer
  };

  [[nodiscard]] std::size_t quorum_of(const consensus::Core& core) const {
    return sizes_.phase_2_of(core.status().membership.voters.size());
  }

  std::string check_proposal(const ReplicaId& replica, const Cell& cell, const Ballot& ballot,
                             const std::string& value) {
    const auto [known, is_new] = proposals_[cell].try_emplace(ballot, Proposal{value, {}});
    const std::string who = "node " + std::to_string(replica.node) + " of group " +
                            std::to_string(replica.group.value()) + " proposes " + value + " for " + cell.second +
                            " in ballot " + std::to_string(ballot.first.value());
    if (known->second.value != value) {
      return who + " after " + known->second.value;
    }
    const auto chosen = chosen_.find(cell);
    const bool was_chosen_earlier = chosen != chosen_.end() && chosen->second.first < ballot;
    if (is_new && was_chosen_earlier && chosen->second.second != value) {
      return who + ", though a quorum has accepted " + chosen->second.second;
    }
    return {};
  }

  std::string check_decided(const ReplicaId& replica, const Cell& cell, const std::string& value, std::size_t quorum) {
    // Take the latest matching ballot: the + 1 assumes that the proposer itself accepted, which may be false for an
    // earlier one.
    for (const auto& [ballot, proposal] : std::views::reverse(proposals_[cell])) {
      if (proposal.value == value && proposal.accepted.size() + 1 >= quorum) {
        chosen_.try_emplace(cell, ballot, value);
        return {};
      }
    }
    return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) + " takes " +
           cell.second + " for " + value + ", which no quorum has accepted";
  }

  void release(const ReplicaId& replica, std::size_t quorum) {
    const WriteSeq durable = durable_[replica];
    std::erase_if(held_, [&](const auto& held) {
      const auto& [who, after, cell, ballot] = held;
      if (who != replica || after > durable) {
        return false;
      }
      Proposal& proposal = proposals_[cell][ballot];
      proposal.accepted.insert(who.node);
      if (proposal.accepted.size() >= quorum) {
        chosen_.try_emplace(cell, ballot, proposal.value);
      }
      return true;
    });
  }

  PromiseKept::PromiseIn promise_in_;
  const quorum::PhaseSizes sizes_;
  std::map<Cell, std::map<Ballot, Proposal>> proposals_;
  std::map<Cell, std::pair<Ballot, std::string>> chosen_;
  std::set<std::tuple<ReplicaId, WriteSeq, Cell, Ballot>> held_;  ///< acceptances that wait until a write is durable
  std::map<ReplicaId, WriteSeq> durable_;
  std::size_t quorum_ = 1;
};

}  // namespace quorate::sim
