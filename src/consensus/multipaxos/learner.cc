// The learner: tracks which slots are decided, fetches missing ones, and sends them to other replicas.

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- messages from the leader ---------------------------------------------------------------------------

void MultiPaxosCore::on(NodeId from, const Decide& message) {
  if (follow(from)) {
    learn_watermark(message.decided);
  }
}

void MultiPaxosCore::on(NodeId from, const Heartbeat& message) {
  if (!follow(from)) {
    return;
  }
  learn_watermark(message.decided);
  settle_tail(message.own_from);
  min_match_ = std::max(min_match_, std::min(message.min_match, commit_));
  if (message.regular) {
    write_decided_if_idle();
    on_learn_tick();
    resend_reads();
  }
  respond_to_heartbeat(from, message.round, message.regular, message.is_probe != 0 ? log_write_seq_ : WriteSeq());
}

void MultiPaxosCore::respond_to_heartbeat(NodeId from, std::uint64_t round, bool regular, WriteSeq after) {
  send(from,
       HeartbeatResponse{.ballot = state_.promised,
                         .round = round,
                         .decided = commit_,
                         .durable_decided = durable_decided_,
                         .regular = regular,
                         .has_readers = has_readers_ ? 1U : 0U,
                         .is_in_repair = is_damaged() ? 1U : 0U,
                         .has_room = room_to_report()},
       after);
}

/// Handles the leader's decided index. Up to `decided`, a value accepted in the leader's ballot is the decided value,
/// because a leader proposes only one value per slot.
void MultiPaxosCore::learn_watermark(LogIndex decided) {
  watermark_ = std::max(watermark_, decided);
  if (watermark_ <= chosen_) {
    return;
  }
  const LogIndex known = std::min(watermark_, log_.accepted_until(chosen_.next(), state_.promised));
  if (known > chosen_) {
    chosen_ = known;
    advance_commit();
  }
}

// ---- the decided index ----------------------------------------------------------------------------------

/// Commits the chosen slots up to the first gap. A membership change is committed only when enough new voters have
/// recorded it as chosen. From then on the removed voters are not needed.
void MultiPaxosCore::advance_commit() {
  LogIndex target = chosen_;
  for (auto change = changes_.upper_bound(commit_); change != changes_.end() && change->first <= chosen_; ++change) {
    if (!may_commit_change(change->first)) {
      trace(TracePoint::change_waits_for_acks, change->first.value());
      write_decided();
      target = change->first.previous();
      break;
    }
  }
  if (target > commit_) {
    set_commit(target);
  }
  settle_tail(LogIndex());
}

void MultiPaxosCore::set_commit(LogIndex index) {
  QUORATE_ASSERT(index > commit_ && log_.end_from(commit_.next()) >= index,
                 "the commit index rises, over slots without a gap", index, commit_, log_.last());
  const LogIndex before = std::exchange(commit_, index);
  if (leader_state_) {
    for (const Follower& follower : leader_state_->followers) {
      if (!target_membership().contains(follower.node()) && follower.decided_sent < commit_) {
        // The follower is being removed, so this may be the last message that it gets from this leader.
        send(follower.node(), Decide{.ballot = state_.promised, .decided = commit_});
      }
    }
  }
  emit(Commit{commit_});
  adopt_changes(before);
  if (leader_state_) {
    append_waiting();
    begin_read_round();
  }
}

/// Called once per heartbeat. Persists the decided index if the group has been idle since the previous heartbeat, so
/// that a node that restarts in an idle group need not learn any slots again.
void MultiPaxosCore::write_decided_if_idle() {
  if (idle_at_ == chosen_) {
    write_decided();
  }
  idle_at_ = chosen_;
}

// ---- requests -------------------------------------------------------------------------------------------

void MultiPaxosCore::request_decided(NodeId node, LogIndex target) {
  const LogIndex first = chosen_.next();
  const LogIndex last(std::min(target.value(), chosen_.value() + std::max<std::size_t>(config_.window_entries, 1)));
  const bool is_repeated = learning_ && learning_->from == node && learning_->requested == last;
  trace(is_repeated ? TracePoint::learn_repeated : TracePoint::learn_requested, node.value(), first.value());
  learning_ = Learning{.from = node, .target = target, .requested = last, .chosen_at_tick = chosen_};
  send_learn_request();
}

void MultiPaxosCore::send_learn_request() {
  const LogIndex first = chosen_.next();
  send(learning_->from, LearnRequest{.ballot = state_.promised,
                                     .first = first,
                                     .last = learning_->requested,
                                     .term = log_.term_at(first).value_or(Term()),
                                     .probe = learning_->probe});
}

/// Requests the next window of decided slots. Only one request is outstanding, and the next is sent as soon as the
/// response arrives, so a replica that is far behind catches up without waiting for a timer.
void MultiPaxosCore::continue_learning() {
  if (!learning_) {
    return;
  }
  const LogIndex target = std::max(learning_->target, learning_->from == leader_ ? watermark_ : LogIndex());
  if (chosen_ >= target) {
    learning_.reset();
  } else {
    request_decided(learning_->from, target);
  }
}

void MultiPaxosCore::on_learn_tick() {
  const bool is_behind_leader = !leader_.is_none() && !is_leader() && watermark_ > chosen_;
  if (learning_ && chosen_ >= learning_->target && !is_behind_leader) {
    learning_.reset();
  } else if (learning_ && learning_->chosen_at_tick != chosen_) {
    learning_->chosen_at_tick = chosen_;
  } else if (learning_ && learning_->requested > chosen_) {
    learning_->probe = learning_->probe == 0 ? ++last_probe_ : learning_->probe;
    send_learn_request();
  } else if (learning_ && learning_->target > chosen_) {
    request_decided(learning_->from, learning_->target);
  } else if (is_behind_leader) {
    request_decided(leader_, watermark_);
  }
}

// ---- responses to requests ------------------------------------------------------------------------------

/// Returns the decided index that this node may reveal to `node`. Only the leader tells a member that it was removed,
/// because only the leader knows which voters have recorded the change. There are two exceptions:
/// - A later slot is decided. That slot was proposed only after enough voters had recorded the change.
/// - The change was discarded from the log, so it can no longer be reported as undecided.
LogIndex MultiPaxosCore::decided_reported_to(NodeId node) const {
  const LogIndex change = memberships_.latest().id.index;
  const bool may_have_left = !leader_state_ && !membership().is_voter(node);
  const bool may_be_noted_only_here = commit_ == change && log_.discarded().index < change;
  return may_have_left && may_be_noted_only_here ? std::min(commit_, change.previous()) : commit_;
}

void MultiPaxosCore::on(NodeId from, const LearnRequest& message) {
  if (message.probe != 0) {
    respond_to_probe(from, message.probe);
    return;
  }
  if (message.first <= log_.discarded().index) {
    send_snapshot(from, message.first);
    return;
  }
  // The leader lets a follower learn a membership change that is chosen but not yet committed: the commit waits until
  // the new voters have recorded the change, and one of them may have restarted since the Accept. Heartbeats overtake
  // Accepts, so a follower also asks for slots that are on their way. The leader leaves them out.
  const Follower* const follower = leader_state_ ? find_follower(from) : nullptr;
  const LogIndex available = follower != nullptr
                                 ? std::min(decided_for(*follower), follower->last_to_learn(message.first))
                                 : decided_reported_to(from);
  const LogIndex end = std::min(message.last, available);
  if (message.first > end) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  const std::optional<SlotLog::Segment> run = log_.segment_from(message.first);
  if (run && run->term == message.term) {
    send(
        from,
        Confirmed{
            .ballot = state_.promised, .first = message.first, .last = std::min(run->last, end), .term = message.term});
    return;
  }
  const std::uint64_t room = config_.window_messages * config_.max_entries_per_message;
  const LogIndex until(std::min(end.value(), message.first.value() + room - 1));
  for (LogIndex first = message.first; first <= until;) {
    const LogIndex last(std::min(until.value(), first.value() + config_.max_entries_per_message - 1));
    output_.send(from, encode(Learned{.ballot = state_.promised, .first = first, .last = last, .until = until}),
                 Attach{.first = first, .last = last, .last_term = log_.term_at(last).value_or(Term())});
    first = last.next();
  }
}

// ---- received values ------------------------------------------------------------------------------------

void MultiPaxosCore::on(NodeId from, const Learned& message, Entries entries) {
  if (!are_valid_entries(message.first, entries, message.ballot)) {
    trace_refused(from, entries);
    return;
  }
  const LogIndex last = entries.back().id.index;
  if (message.first > chosen_.next() || last <= chosen_ || leader_state_) {
    trace(TracePoint::learn_not_continued, from.value(), message.first.value());
    return;
  }
  trace(TracePoint::learned, last.value());
  for (const Entry& entry : entries) {
    if (entry.id.index > chosen_ && !log_.has(entry.id)) {
      put(entry);
    }
  }
  chosen_ = last;
  // Learned values are stored without the ballot in which they were accepted, so the same write must mark them as
  // decided.
  write_decided();
  log_write_seq_ = output_.issued();
  advance_commit();
  learn_watermark(watermark_);
  if (chosen_ >= message.until || last < message.last) {
    continue_learning();
  }
  check_phase_1();
}

/// Marks slots as decided without receiving their values. Within a slot, a value is identified by the term in which it
/// was first proposed. So if this node's value has `message.term`, it is the decided value.
void MultiPaxosCore::on(NodeId from, const Confirmed& message) {
  LogIndex last = chosen_;
  while (last < message.last && log_.term_at(last.next()) == message.term) {
    last = last.next();
  }
  const bool adds_nothing = message.first > chosen_.next() || last == chosen_;
  if (adds_nothing || message.term.is_none() || leader_state_) {
    trace(TracePoint::learn_not_continued, from.value(), message.first.value());
    return;
  }
  trace(TracePoint::learnt_by_term, last.value());
  chosen_ = last;
  write_decided();
  log_write_seq_ = output_.issued();
  advance_commit();
  learn_watermark(watermark_);
  continue_learning();
  check_phase_1();
}

}  // namespace quorate::multipaxos
