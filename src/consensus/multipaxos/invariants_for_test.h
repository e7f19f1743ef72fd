#pragma once
// The safety invariants of Multi-Paxos, checked externally on every node. Scenarios and random schedules use them.
//
// Rules: 1. one value per slot and ballot.
//        2. a promise that was sent is never broken, even after a restart (P-01).
//        3. once a slot is decided, no later ballot proposes another value there (P-03).
//        4. every slot that a leader commits is durable on a phase-2 quorum of the voters.
//        5. only the ballot's own leader proposes values in it (P-11).
// Owned by a test.

#include <algorithm>
#include <map>
#include <string>

#include "consensus/multipaxos/ballot.h"
#include "consensus/multipaxos/wire.h"
#include "simulator/scenarios/cluster.h"

namespace quorate::multipaxos {

class Invariants : public scenarios::InvariantChecker {
 public:
  std::string check(const scenarios::Cluster& cluster, NodeId node, const consensus::Effect& effect) override {
    if (const auto* send = std::get_if<consensus::Send>(&effect)) {
      const std::optional<Message> message = decode(send->message.view());
      if (!message) {
        return "sends what is no message";
      }
      if (const auto* promise = std::get_if<Promise>(&*message)) {
        promised_[node] = std::max(promised_[node], promise->ballot);
      } else if (const auto* accepted = std::get_if<Accepted>(&*message);
                 accepted && accepted->ballot < promised_[node]) {
        return "tells that it accepted in a ballot below one that it has promised";
      } else if (const auto* accept = std::get_if<Accept>(&*message)) {
        return check_proposal(cluster, node, *accept, *send->attach);
      }
    } else if (const auto* commit = std::get_if<consensus::Commit>(&effect)) {
      return check_commit(cluster, node, commit->up_to);
    }
    return {};
  }

 private:
  std::string check_proposal(const scenarios::Cluster& cluster, NodeId node, const Accept& accept,
                             const consensus::Attach& attach) {
    if (Ballot::of(accept.ballot).member != number_of(node)) {
      return "proposes in another node's ballot";
    }
    for (LogIndex slot = attach.first; slot <= attach.last; slot = slot.next()) {
      const auto [known, is_new] = proposed_.try_emplace({slot, accept.ballot}, accept.term);
      if (!is_new && known->second != accept.term) {
        return "proposes two values at slot " + std::to_string(slot.value()) + " in one ballot";
      }
      const auto decided = cluster.committed().find(slot);
      const auto ballot = decided_in_.find(slot);
      if (ballot != decided_in_.end() && ballot->second < accept.ballot && decided->second.id.term != accept.term) {
        return "proposes another value at slot " + std::to_string(slot.value()) + ", which is decided";
      }
    }
    return {};
  }

  std::string check_commit(const scenarios::Cluster& cluster, NodeId node, LogIndex up_to) {
    const consensus::CoreStatus status = cluster.core(node).status();
    const auto entry = cluster.written(node).log.find(up_to);
    if (status.role != consensus::Role::leader || entry == cluster.written(node).log.end()) {
      return {};
    }
    for (LogIndex slot = up_to; !slot.is_none() && decided_in_.try_emplace(slot, status.term).second;) {
      slot = slot.previous();
    }
    for (const auto* voters : {&status.membership.voters, &status.membership.outgoing_voters}) {
      const auto has = [&](NodeId voter) {
        const scenarios::Disk& disk = cluster.durable(voter);
        const auto there = disk.log.find(up_to);
        // A node with a damaged disk had the entry when it acknowledged it.
        return cluster.loss_of(voter).kind != consensus::Loss::Kind::none || disk.discarded.index >= up_to ||
               (there != disk.log.end() && there->second.id == entry->second.id);
      };
      if (!voters->empty() && static_cast<std::size_t>(std::ranges::count_if(*voters, has)) <
                                  cluster.config_of(node).quorum_sizes.phase_2_of(voters->size())) {
        return "commits " + std::to_string(up_to.value()) + ", which is not durable on a phase-2 quorum";
      }
    }
    return {};
  }

  std::map<NodeId, Term> promised_;                     ///< the highest promise that each node ever sent
  std::map<LogIndex, Term> decided_in_;                 ///< a ballot in which the slot was decided, or a later one
  std::map<std::pair<LogIndex, Term>, Term> proposed_;  ///< the term of the value at a slot in a ballot
};

}  // namespace quorate::multipaxos
