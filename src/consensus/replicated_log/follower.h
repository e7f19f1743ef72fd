#pragma once
// Part of core.h: how a follower accepts its leader, responds to heartbeats, and learns the commit index.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

/// Accepts `from` as the leader of the current term. False if `from` cannot be that leader.
template <class Types>
bool ReplicatedLogCore<Types>::follow(NodeId from) {
  if (is_leader() || (!leader_.is_none() && leader_ != from)) {
    trace(Point::unexpected_leader, from.value(), hard_.term.value());
    return false;
  }
  if (leader_ != from || campaign_) {
    become_follower(from, RoleCause::leader_heard);
  }
  quiescence_.set_quiesced(false);
  on_leader_contact();
  return true;
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const Heartbeat& message) {
  // A heartbeat sent only to confirm reads does not wake a quiesced follower, so the leader need not resend Quiesce.
  const bool stays_quiesced =
      quiescence_.is_quiesced() && from == leader_ && !message.regular && message.commit == commit_;
  if (!stays_quiesced && !follow(from)) {
    return;
  }
  learn_commit(message.commit);
  min_match_ = std::max(min_match_, std::min(message.min_match, commit_));
  if (message.regular) {
    resend_reads();
  }
  respond_to_heartbeat(from, message.round, message.regular);
}

template <class Types>
void ReplicatedLogCore<Types>::respond_to_heartbeat(NodeId from, std::uint64_t round, bool regular) {
  send(from, HeartbeatResponse{.term = hard_.term,
                               .round = round,
                               .verified = verified_,
                               .regular = regular,
                               .uncounted = !repair_.may_vote(),
                               .loss = repair_.loss_to_report(config_),
                               .has_readers = has_readers_ ? 1U : 0U,
                               .has_room = Base::room_to_report()});
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const CommitNotice& message) {
  if (follow(from)) {
    learn_commit(message.commit);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const Quiesce& message) {
  if (!follow(from)) {
    return;
  }
  learn_commit(message.commit);
  min_match_ = std::max(min_match_, std::min(message.min_match, commit_));
  if (verified_ < message.commit || repair_.is_damaged()) {
    trace(Point::quiesce_refused, from.value(), verified_.value());
    respond_to_heartbeat(from, 0, true);
  } else if (!forwarded_.is_empty()) {
    request_read_index(forwarded_.last_number());  // resend: the read request or its response may have been lost
  } else if (config_.may_quiesce && links_.is_up(from) && verified_ == message.commit) {
    // A message that later entries have overtaken is out of date: this replica may still lack their commit index.
    quiescence_.quiesce_follower(context());
  }
}

/// Clears `uncertain_tail_` (acknowledged entries may have been lost) once no committed entry can be missing. The whole
/// log must match the leader's and reach the leader's commit index. The entry at that index must be of the leader's
/// term, because only then does the index cover all earlier commits (Raft paper, 5.4.3).
template <class Types>
void ReplicatedLogCore<Types>::settle_tail() {
  if (!uncertain_tail_) {
    return;
  }
  const bool is_unverified = verified_ != log_.last_index() || leader_commit_ > verified_;
  if (is_unverified || log_.term_at(leader_commit_) != hard_.term) {
    return;
  }
  // The lost end of the log may have held a vote in this term. Record a vote for the leader, to rule out voting twice.
  uncertain_tail_ = false;
  trace(Point::uncertain_tail_settled, verified_.value());
  if (hard_.vote.is_none()) {
    hard_.vote = leader_;
    write_state();
  }
}

template <class Types>
void ReplicatedLogCore<Types>::finish_repair() {
  trace(Point::damage_repaired, log_.last_index().value());
  if (!repair_.may_vote()) {
    // This node may have voted in this term before it lost its data, and must not vote twice. Recording a vote for the
    // current leader is safe: a lost vote for another candidate did not affect the election.
    hard_.vote = leader_;
    write_state();
  }
  repair_ = LogRepair();
}

/// A follower accepts a commit index only as far as its log equals the leader's. The rest takes effect when the
/// entries arrive.
template <class Types>
void ReplicatedLogCore<Types>::learn_commit(LogIndex leader_commit) {
  leader_commit_ = std::max(leader_commit_, leader_commit);
  const LogIndex known = std::min(leader_commit_, verified_);
  if (known > commit_) {
    set_commit(known);
  }
  settle_tail();
  if (repair_.is_damaged() && repair_.is_complete(context(), verified_, leader_commit_)) {
    finish_repair();
  }
}

template <class Types>
void ReplicatedLogCore<Types>::set_commit(LogIndex index) {
  QUORATE_ASSERT(index > commit_ && index <= log_.last_index(), "commits rise within the log", index, commit_,
                 log_.last_index());
  const LogIndex before = std::exchange(commit_, index);
  verified_ = std::max(verified_, commit_);
  emit(Commit{commit_});
  memberships_.visit_between(before, commit_, [this](const MembershipHistory::Version& version) {
    emit(
        ConfigurationChanged{.membership = version.membership, .id = version.id, .committed = true, .member_urls = {}});
  });
}

}  // namespace quorate::consensus
