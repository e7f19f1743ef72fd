#pragma once
// I-16 A replica votes only for a candidate whose log is at least as up to date as its own. It votes for at most one
// candidate in a term. Both rules also hold across incarnations (Ongaro and Ousterhout 2014, 5.2 and 5.4.1). For
// protocols that elect by votes (CoreFactory::vote_of).
//
// A vote binds the current incarnation as soon as the core emits it. It binds later incarnations once the message was
// sent. The logs are not compared in these cases:
// - A repeated vote, even by a later incarnation whose disk may have kept the first one. The voter's log may have
//   grown since.
// - A vote for the node that already leads the term, because it changes nothing.
// - A conditional vote: the voter does not know the end of its own log.

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class VoteRule : public Invariant {
 public:
  using VoteOf = std::optional<consensus::Vote> (*)(ByteView message);
  VoteRule(const LogTracker& logs, VoteOf vote_of) : logs_(logs), vote_of_(vote_of) {}
  [[nodiscard]] std::string_view id() const override { return "I-16"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& /*core*/) override {
    const auto* send = std::get_if<consensus::Send>(&effect);
    const std::optional<consensus::Vote> vote = send == nullptr ? std::nullopt : vote_of_(send->message.view());
    if (!vote) {
      return {};
    }
    if (vote->kind == consensus::Vote::Kind::requested) {
      requested_[{replica.group, replica.id(), vote->term}] = vote->last;
      return give(replica, *send, vote->term, replica.id());
    }
    const bool is_late = leads_.contains({replica.group, vote->term, send->to});
    const bool is_repeated = given_[replica].compared.contains({vote->term, send->to});
    if (std::string twice = give(replica, *send, vote->term, send->to); is_late || is_repeated || !twice.empty()) {
      return twice;
    }
    given_[replica].compared.insert({vote->term, send->to});
    const auto requested = requested_.find({replica.group, send->to, vote->term});
    const EntryId own = logs_.last_of(replica);
    if (vote->kind == consensus::Vote::Kind::conditional ||
        (requested != requested_.end() && !is_newer(own, requested->second))) {
      return {};
    }
    return name_of(replica) + ", whose log ends at " + std::to_string(own.index.value()) + " of term " +
           std::to_string(own.term.value()) + ", votes in term " + std::to_string(vote->term.value()) + " for node " +
           std::to_string(send->to.value()) + ", whose log is older";
  }

  [[nodiscard]] std::string on_role(std::uint64_t node, GroupId group, const consensus::RoleChanged& change) override {
    if (change.to == consensus::Role::leader) {
      leads_.insert({group, change.term, NodeId(node)});
    }
    return {};
  }

  void on_durable(const ReplicaId& replica, WriteSeq write_seq) override {
    Given& given = given_[replica];
    given.durable = write_seq;
    release(given);
  }

  void on_ended(const EndedReplicas& ended) override {
    for (auto& [replica, given] : given_) {
      if (ended.contains(replica)) {
        given.held.clear();
        given.durable = WriteSeq();
      }
    }
  }

 private:
  struct Held {
    WriteSeq after;
    Term term;
    NodeId candidate;
  };
  struct Given {
    std::map<Term, NodeId> reported;
    WriteSeq durable;  ///< the last durable write of this incarnation
    std::deque<Held> held;
    std::set<std::pair<Term, NodeId>> compared;  ///< votes (term, candidate) already checked against both nodes' logs
  };

  static bool is_newer(EntryId a, EntryId b) { return std::tie(a.term, a.index) > std::tie(b.term, b.index); }
  static std::string name_of(const ReplicaId& replica) {
    return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value());
  }

  static void release(Given& given) {
    while (!given.held.empty() && given.held.front().after <= given.durable) {
      given.reported[given.held.front().term] = given.held.front().candidate;
      given.held.pop_front();
    }
  }

  std::string give(const ReplicaId& replica, const consensus::Send& send, Term term, NodeId candidate) {
    Given& given = given_[replica];
    const auto reported = given.reported.find(term);
    const bool is_other = reported != given.reported.end() && reported->second != candidate;
    const bool is_other_held = std::ranges::any_of(
        given.held, [&](const Held& held) { return held.term == term && held.candidate != candidate; });
    if (is_other || is_other_held) {
      return name_of(replica) + " votes twice in term " + std::to_string(term.value());
    }
    given.held.push_back({send.after, term, candidate});
    release(given);
    return {};
  }

  const LogTracker& logs_;
  VoteOf vote_of_;
  std::map<std::tuple<GroupId, NodeId, Term>, EntryId> requested_;  ///< for each candidate, the last entry of its log
  std::map<ReplicaId, Given> given_;
  std::set<std::tuple<GroupId, Term, NodeId>> leads_;
};

}  // namespace quorate::sim
