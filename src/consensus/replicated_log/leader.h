#pragma once
// Part of core.h: how the leader appends to its log, advances the commit index, and sends heartbeats. append_entries.h
// sends the entries.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

// ---- own entries ----------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::handle(const Propose& input) {
  if (!leader_state_ || leader_state_->transfer) {
    trace(Point::proposals_refused, input.batch.size());
    drop(input.batch);
    return;
  }
  append_proposals(input.batch);
}

template <class Types>
void ReplicatedLogCore<Types>::append_proposals(std::span<const Proposal> batch) {
  if (batch.empty()) {
    return;
  }
  (void)write_commands(batch, log_.last_index().next(), hard_.term);
  log_.append(hard_.term, batch.size());
  finish_own_append(batch);
}

/// Appends an entry of the leader's own term. Until it is committed, the leader can neither commit earlier entries
/// (paper 5.4.2) nor serve reads (L-02).
template <class Types>
void ReplicatedLogCore<Types>::append_noop() {
  output_.write().emplace_back(
      Put{{.id = {log_.last_index().next(), hard_.term}, .kind = EntryKind::noop, .payload = config_.noop_payload}});
  log_.append(hard_.term);
  finish_own_append();
}

/// Replicates the entries that the leader has just appended. It does not wait for the leader's own write, so all disks
/// write at the same time (thesis 10.2.1).
template <class Types>
void ReplicatedLogCore<Types>::finish_own_append(std::span<const Proposal> commands) {
  log_write_seq_ = output_.issued();
  verified_ = log_.last_index();
  leader_state_->own_writes.push_back({output_.issued(), log_.last_index()});
  replicate_new(LogIndex(log_.last_index().value() + 1 - std::max<std::size_t>(commands.size(), 1)), commands);
}

// ---- commits --------------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::advance_commit() {
  const auto match_of = [this](NodeId node) {
    if (node == config_.self) {
      return leader_state_->own_match;
    }
    const Progress* follower = find_follower(node);
    return follower == nullptr || !follower->counts ? LogIndex() : follower->match();
  };
  const LogIndex reached = quorum::reached_by_quorum<LogIndex>(voters(), match_of);
  if (reached <= commit_) {
    return;
  }
  const Term term = log_.term_at(reached).value_or(Term());
  if (term != hard_.term) {
    // An entry of an older term can still be replaced, even if a quorum has it (paper, figure 8). So it is committed
    // only together with an entry of this term.
    trace(Point::older_term_not_committed, reached.value(), term.value());
    return;
  }
  if (reached > leader_state_->own_match) {
    trace(Point::commit_before_own_write, reached.value(), leader_state_->own_match.value());
  }
  set_commit(reached);
  count_commit();
  find_spare_followers(reached);
  begin_read_round();
}

template <class Types>
bool ReplicatedLogCore<Types>::update_counts_for_quorum(Progress& follower, bool uncounted) {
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

/// Sends the commit index to followers that did not get it with an append. A follower with a waiting client or local
/// readers gets it at once, because it can respond only after applying the entries. For the others, the leader waits up
/// to `commit_notice_delay`, because another message may carry the index. Indexes up to `due` have waited that long.
template <class Types>
void ReplicatedLogCore<Types>::send_notices(LogIndex due) {
  const bool at_once = config_.commit_notice_delay == Duration::zero();
  Buffer bytes;
  for (Progress& follower : leader_state_->followers) {
    if (follower.commit_sent >= commit_ || follower.mode() != Progress::Mode::replicate || follower.has_deferred) {
      continue;
    }
    if (!at_once && !is_delay_visible(follower) && std::max(follower.awaited, due) <= follower.commit_sent) {
      delay_notice(Point::commit_notice_delayed, commit_);
      continue;
    }
    if (bytes.empty()) {
      trace(Point::commit_notice_sent, commit_.value());
      bytes = encode(Message(CommitNotice{.term = hard_.term, .commit = commit_}));
    }
    follower.commit_sent = commit_;
    output_.send_urgent(follower.node(), bytes);
  }
}

// ---- heartbeats -----------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::start_heartbeats() {
  if (!leader_state_->followers.empty()) {
    output_.set_timer(TimerKind::heartbeat, config_.heartbeat_interval, config_.heartbeat_interval);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::on_heartbeat_timer() {
  if (quiescence_.is_idle(context())) {
    quiescence_.on_idle_heartbeat_timer(context(), heartbeat(true));
    return;
  }
  if (!leader_state_ || !check_quorum()) {
    return;
  }
  min_match_ = std::max(min_match_, leader_state_->lowest_match());
  for (Progress& follower : leader_state_->followers) {
    follower.on_heartbeat_tick();
  }
  age_commit_count();
  send_heartbeats(true);
  start_heartbeats();
  transfer_if_disk_stalls();
  on_transfer_tick();
}

template <class Types>
Heartbeat ReplicatedLogCore<Types>::heartbeat(bool regular) const {
  return {.term = hard_.term,
          .round = leader_state_->round,
          .commit = commit_,
          .min_match = min_match_,
          .regular = regular};
}

template <class Types>
void ReplicatedLogCore<Types>::send_heartbeats(bool regular) {
  send_deferred();
  ++leader_state_->round;
  mark_reads_begun();
  const Buffer bytes = encode(Message(heartbeat(regular)));
  for (Progress& follower : leader_state_->followers) {
    if (follower.mode() == Progress::Mode::replicate) {
      follower.commit_sent = commit_;
    }
    if (regular) {
      follower.quiesced_at = LogIndex();
    }
    output_.send_urgent(follower.node(), bytes);
  }
  confirm_round();
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const HeartbeatResponse& message) {
  Progress* follower = leader_state_ ? find_follower(from) : nullptr;
  if (follower == nullptr || message.round > leader_state_->round) {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
    return;
  }
  follower->has_loss = message.loss != 0;
  note_readers(*follower, message.has_readers != 0);
  if (update_counts_for_quorum(*follower, message.uncounted)) {
    advance_commit();
  }
  if (follower->is_blocked()) {
    trace(Point::follower_blocked, from.value());  // if a quorum needs it, check_quorum() ends this leadership
  } else if (follower->counts) {
    follower->acknowledged_round = std::max(follower->acknowledged_round, message.round);
  }
  confirm_round();
  if (message.has_room != 0 && message.verified <= log_.last_index() && follower->on_buffered(message.verified) &&
      !follower->has_deferred) {
    replicate_to(*follower);
  }
  if (!message.regular) {
    return;  // heartbeats for reads are frequent, so the code below runs only for regular ones
  }
  follower->resume();
  bool must_probe = follower->mode() == Progress::Mode::probe;
  if (follower->take_stalled()) {
    trace(Point::stalled_follower_probed, from.value(), follower->next().value());
    must_probe = true;
  }
  // A follower that restarted without the leader noticing has forgotten how far its log matches the leader's, so it
  // cannot advance its commit index. A probe tells it again.
  must_probe |= !follower->has_in_flight() && message.verified < follower->match();
  if (message.verified < follower->match() && quiescence_.is_quiesced_with(context(), *follower)) {
    // The follower rejected Quiesce. It must confirm its log again before it is sent another Quiesce.
    follower->probe_from(follower->next());
  }
  replicate_to(*follower, must_probe);
}

}  // namespace quorate::consensus
