#pragma once
// Part of core.h: log repair. It defines what a replica may do after losing durable data, and when it is repaired.
//
// The replica never claims entries that it does not have, and it does not campaign. If it lost only the log's end and
// knows where the log ended (Loss::tail), it still votes, for logs that reach that far. If it may have lost promises
// (Loss::promises), it grants no vote and counts for no majority, because each answer could contradict a lost promise.
// So a majority without this replica decides whether a lost entry was committed.
//
// The replica is repaired when it has all entries up to its leader's commit index, including one of the leader's term.
//  - Such a leader has all commits of earlier terms (paper 5.4.3).
//  - The leader also knows the commits of its own term that counted this replica's earlier acknowledgements. It forgets
//    those acknowledgements when it hears of the new incarnation.
//
// With CoreConfig::may_rest a replica may also lose its log without a new incarnation: it was removed from its node,
// and is added again (Loss::tail). The leader may then still count the former replica's acknowledgements. So the
// replica reports its loss in its answers. And in the term of its former last entry, it is repaired only at that entry.
//
// After lost promises one more thing must be certain: no candidate of a later term still holds a vote of the earlier
// incarnation. Only that candidate knows, so the replica asks every other voter for its term. Scenarios C-01, C-02,
// C-16, F-D6. "Protocol-Aware Recovery for Consensus-Based Storage" (FAST '18) shows the errors that this avoids.

#include "consensus/prefix_log/core.h"

namespace quorate::consensus {

template <class Types>
bool PrefixLogCore<Types>::may_vote() const {
  return loss_.kind != Loss::Kind::promises || QUORATE_INJECTED_BUG(damaged_replica_counts);
}

template <class Types>
void PrefixLogCore<Types>::take_loss(const Loss& loss) {
  if (QUORATE_INJECTED_BUG(damaged_replica_counts)) {
    return;
  }
  loss_ = loss;
  const Term seen = std::max(log_.last().term, loss_.end.term);
  if (loss_.kind == Loss::Kind::promises && seen > hard_.term) {
    hard_ = {seen, NodeId()};  // the write of this term to the hard state was lost
    write_state();
  }
  ask_for_terms();
}

// ---- which terms may hold a vote of an earlier incarnation ---------------------------------------------------------

/// Sends a read request only to learn the receiver's term, and repeats it. Answers to an earlier incarnation are
/// ignored (L-03).
template <class Types>
void PrefixLogCore<Types>::ask_for_terms() {
  if (may_vote()) {
    return;
  }
  output_.set_timer(TimerKind::retry, config_.election_timeout, config_.election_timeout);
  if (hard_.term.is_none()) {
    return;  // a message needs a term: wait for the first leader
  }
  const Buffer question =
      encode(Message(ReadRequest{.term = hard_.term, .incarnation = config_.incarnation, .number = 0}));
  std::uint64_t asked = 0;
  for (const NodeId node : possible_voters()) {
    if (node != config_.self && !std::ranges::binary_search(terms_told_, node)) {
      output_.send(node, question);
      ++asked;
    }
  }
  if (asked > 0) {
    trace(Point::terms_asked, asked);
  }
}

template <class Types>
template <class One>
void PrefixLogCore<Types>::note_term_told(NodeId from, const One& message) {
  if constexpr (std::is_same_v<One, ReadResponse>) {
    if (may_vote() || message.incarnation != config_.incarnation) {
      return;
    }
    const auto at = std::ranges::lower_bound(terms_told_, from);
    if (at == terms_told_.end() || *at != from) {
      trace(Point::term_told, from.value(), message.term.value());
      terms_told_.insert(at, from);
    }
  }
}

template <class Types>
bool PrefixLogCore<Types>::knows_all_terms() const {
  return std::ranges::all_of(possible_voters(), [this](NodeId node) {
    return node == config_.self || std::ranges::binary_search(terms_told_, node);
  });
}

/// The voters of the last committed membership and of all later ones in the log. A member whose removal is not
/// committed may still be elected.
template <class Types>
std::vector<NodeId> PrefixLogCore<Types>::possible_voters() const {
  std::vector<NodeId> nodes;
  const auto add_voters = [&nodes](const MembershipHistory::Version& version) {
    for (const NodeId node : version.membership.all_nodes()) {
      if (version.membership.is_voter(node)) {
        nodes.push_back(node);
      }
    }
  };
  add_voters(memberships_.at(commit_));
  memberships_.visit_between(commit_, log_.last_index(), add_voters);
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  return nodes;
}

// ---- repaired -------------------------------------------------------------------------------------------

template <class Types>
void PrefixLogCore<Types>::check_repaired() {
  if (!is_damaged()) {
    return;
  }
  const bool has_all_committed =
      !leader_.is_none() && leader_commit_ <= verified_ && log_.term_at(leader_commit_) == hard_.term;
  const EntryId last = log_.last();
  const bool reaches_former_end =
      loss_.kind == Loss::Kind::tail && std::pair(last.term, last.index) >= std::pair(loss_.end.term, loss_.end.index);
  const bool may_still_be_counted = config_.may_rest && loss_.kind == Loss::Kind::tail &&
                                    loss_.end.term == hard_.term && !QUORATE_INJECTED_BUG(blank_repaired_early);
  if (!reaches_former_end && (!has_all_committed || may_still_be_counted || !(may_vote() || knows_all_terms()))) {
    return;
  }
  trace(Point::damage_repaired, last.index.value());
  if (!may_vote()) {
    // The earlier incarnation may have voted in this term. If that vote counted, it was for this leader.
    hard_.vote = leader_;
    write_state();
  }
  loss_ = {};
  terms_told_.clear();
}

template <class Types>
std::uint64_t PrefixLogCore<Types>::loss_to_report() const {
  return config_.may_rest ? static_cast<std::uint64_t>(loss_.kind) : 0;
}

// ---- the leader's side ----------------------------------------------------------------------------------

/// Such a rejection would otherwise count as late, and the follower would never get its snapshot.
template <class Types>
bool PrefixLogCore<Types>::has_lost_log(const Progress& follower, const AppendRejected& message) {
  return follower.mode() != Progress::Mode::snapshot && message.hint.index < follower.match() &&
         !QUORATE_INJECTED_BUG(blank_rejection_ignored);
}

template <class Types>
bool PrefixLogCore<Types>::update_counts_for_quorum(Progress& follower, bool uncounted) {
  if (follower.counts != uncounted) {
    return false;
  }
  follower.counts = !uncounted;
  if (uncounted) {
    trace(Point::follower_uncounted, follower.node().value());
    return false;
  }
  trace(Point::follower_counts_again, follower.node().value(), follower.match().value());
  return true;
}

}  // namespace quorate::consensus
