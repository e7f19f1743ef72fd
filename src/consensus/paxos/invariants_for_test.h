#pragma once
// The safety invariants of Basic Paxos, checked externally on every node. Scenarios and random schedules use them.
//
// Rules: 1. one value per cell and ballot.
//        2. a promise that was sent is never broken, even after a restart (P-01).
//        3. once a value is chosen, no later ballot proposes another one (P-03).
//        4. a value that a node treats as decided was durably accepted in one ballot by a phase-2 quorum.
//        5. no node proposes in another node's ballot (P-11).
// Owned by a test.

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "consensus/paxos/cell.h"
#include "consensus/paxos/wire.h"
#include "simulator/scenarios/cluster.h"

namespace quorate::paxos {

class Invariants : public scenarios::InvariantChecker {
 public:
  std::string check(const scenarios::Cluster& cluster, NodeId node, const consensus::Effect& effect) override {
    if (const auto* write = std::get_if<consensus::Persist>(&effect)) {
      note_own_acceptances(node, *write);
      return {};
    }
    const auto* send = std::get_if<consensus::Send>(&effect);
    if (send == nullptr) {
      return {};
    }
    const std::optional<Message> message = decode(send->message.view());
    if (!message) {
      return "sends what is no message";
    }
    if (const auto* promise = std::get_if<Promise>(&*message)) {
      Ballot& reported = promised_[{node, std::string(promise->cell)}];
      reported = std::max(reported, promise->ballot);
    } else if (const auto* accepted = std::get_if<Accepted>(&*message)) {
      return check_acceptance(cluster, node, *accepted);
    } else if (const auto* accept = std::get_if<Accept>(&*message)) {
      return check_proposal(node, *accept);
    }
    return {};
  }
  std::string check_chosen(const scenarios::Cluster& cluster, NodeId node, const consensus::Chosen& chosen) override {
    return check_chosen(cluster, node, std::string(chosen.cell.view()), std::string(chosen.value.view()));
  }

 private:
  struct Proposal {
    std::string value;
    std::set<NodeId> accepted;  ///< durably
  };
  using Proposals = std::map<Ballot, Proposal>;

  std::string check_acceptance(const scenarios::Cluster& cluster, NodeId node, const Accepted& accepted) {
    const std::string cell(accepted.cell);
    if (accepted.ballot < promised_[{node, cell}]) {
      return "tells that it accepted in a ballot below one that it has promised";
    }
    Proposal& proposal = proposals_[cell][accepted.ballot];
    proposal.accepted.insert(node);
    if (proposal.accepted.size() >= quorum_of(cluster, node)) {
      chosen_.try_emplace(cell, accepted.ballot, proposal.value);
    }
    return {};
  }

  std::string check_proposal(NodeId node, const Accept& accept) {
    if (accept.ballot.proposer != node) {
      return "proposes in another node's ballot";
    }
    const std::string cell(accept.cell);
    const auto [known, is_new] = proposals_[cell].try_emplace(accept.ballot, Proposal{std::string(accept.value), {}});
    if (!is_new && known->second.value != accept.value) {
      return "proposes two values for " + cell + " in one ballot";
    }
    const auto chosen = chosen_.find(cell);
    if (is_new && chosen != chosen_.end() && chosen->second.first < accept.ballot &&
        chosen->second.second != accept.value) {
      return "proposes another value for " + cell + ", of which one is chosen";
    }
    return {};
  }

  /// A proposer's own acceptor sends no message. Its vote is taken from its write, and counts when the proposer reports
  /// the value as chosen.
  void note_own_acceptances(NodeId node, const consensus::Persist& write) {
    for (const consensus::PersistOp& op : write.ops) {
      const auto* set = std::get_if<consensus::SetCell>(&op);
      const std::optional<AcceptorCell> cell = set == nullptr ? std::nullopt : decode_cell(set->blob);
      if (cell && !cell->decided && cell->accepted.proposer == node) {
        own_.insert({std::string(set->key.view()), cell->accepted});
      }
    }
  }

  static std::size_t quorum_of(const scenarios::Cluster& cluster, NodeId node) {
    const consensus::CoreConfig& config = cluster.config_of(node);
    return config.quorum_sizes.phase_2_of(config.initial_membership.voters.size());
  }

  std::string check_chosen(const scenarios::Cluster& cluster, NodeId node, const std::string& cell,
                           const std::string& value) {
    for (const auto& [ballot, proposal] : proposals_[cell]) {
      const std::size_t own = own_.contains({cell, ballot}) && !proposal.accepted.contains(ballot.proposer) ? 1 : 0;
      if (proposal.value == value && proposal.accepted.size() + own >= quorum_of(cluster, node)) {
        chosen_.try_emplace(cell, ballot, value);
        return {};
      }
    }
    const bool is_alone = cluster.config_of(node).initial_membership.voters.size() < 2;  // it sends nothing
    return is_alone ? std::string() : "takes " + cell + " for decided, which no phase-2 quorum has accepted";
  }

  std::map<std::pair<NodeId, std::string>, Ballot> promised_;  ///< the highest promise that each node ever sent
  std::map<std::string, Proposals> proposals_;
  std::map<std::string, std::pair<Ballot, std::string>> chosen_;
  std::set<std::pair<std::string, Ballot>> own_;
};

}  // namespace quorate::paxos
