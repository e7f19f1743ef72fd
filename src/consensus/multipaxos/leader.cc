// Phase 2: the leader's proposals, the followers' acceptances, chosen slots, heartbeats.

#include <algorithm>

#include "base/assert.h"
#include "consensus/contract/message_fields.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- proposals ------------------------------------------------------------------------------------------

void MultiPaxosCore::handle(const Propose& input) {
  if (!is_leader() || leader_state_->transfer) {
    trace(TracePoint::proposals_refused, input.batch.size());
    drop(input.batch);
    return;
  }
  const std::size_t room = leader_state_->waiting.empty() ? std::min(input.batch.size(), available_slots()) : 0;
  const std::span<const Proposal> batch(input.batch);
  append(batch.first(room));
  if (room < batch.size()) {
    if (leader_state_->change) {
      trace(TracePoint::proposals_wait_for_change, batch.size() - room, leader_state_->change->value());
    } else {
      trace(TracePoint::ahead_limit_reached, leader_state_->last.value(), commit_.value());
    }
    leader_state_->waiting.insert(leader_state_->waiting.end(), batch.begin() + static_cast<std::ptrdiff_t>(room),
                                  batch.end());
  }
}

/// Returns how many more slots the leader may propose. They must lie within a window after the commit index. The result
/// is 0 while a membership change is uncommitted (P-07).
std::size_t MultiPaxosCore::available_slots() const {
  if (leader_state_->change || leader_state_->own_from.is_none()) {
    return 0;
  }
  const std::uint64_t limit = commit_.value() + config_.window_entries;
  return limit > leader_state_->last.value() ? static_cast<std::size_t>(limit - leader_state_->last.value()) : 0;
}

void MultiPaxosCore::append(std::span<const Proposal> batch) {
  if (batch.empty()) {
    return;
  }
  const LogIndex first = leader_state_->last.next();
  leader_state_->last = write_commands(batch, first, state_.promised);
  log_.put(first, leader_state_->last, state_.promised);
  finish_own_write(first, leader_state_->last, batch);
}

void MultiPaxosCore::append_waiting() {
  const std::size_t count = std::min(leader_state_->waiting.size(), available_slots());
  if (count == 0 || leader_state_->transfer) {
    return;
  }
  const std::vector<Proposal> batch(leader_state_->waiting.begin(),
                                    leader_state_->waiting.begin() + static_cast<std::ptrdiff_t>(count));
  leader_state_->waiting.erase(leader_state_->waiting.begin(),
                               leader_state_->waiting.begin() + static_cast<std::ptrdiff_t>(count));
  append(batch);
}

/// Tracks and replicates the slots that the leader has just written. The Accepts do not wait for that write to become
/// durable, so all disks write in parallel.
void MultiPaxosCore::finish_own_write(LogIndex first, LogIndex last, std::span<const Proposal> commands) {
  log_write_seq_ = output_.issued();
  leader_state_->own_writes.push_back({output_.issued(), first, last});
  constexpr std::uint64_t kPersistDecidedEvery = 256;
  if (chosen_.value() >= written_decided_.value() + kPersistDecidedEvery) {
    write_decided();
  }
  replicate_new(first, commands);
}

// ---- Accepts --------------------------------------------------------------------------------------------

void MultiPaxosCore::replicate_to(Follower& follower) {
  follower.has_deferred = false;
  const Window window{.messages = config_.window_messages, .entries = config_.window_entries};
  const LogIndex lowest = std::max(leader_state_->first, log_.discarded().index.next());
  for (;;) {
    const LogIndex slot = follower.next_to_send(lowest);
    if (slot > leader_state_->last) {
      return;
    }
    if (!follower.may_send(slot, window)) {
      trace(TracePoint::window_full, follower.node().value(), slot.value());
      return;
    }
    const std::optional<SlotLog::Segment> run = log_.segment_from(slot);
    QUORATE_ASSERT(run && run->first == slot, "a leader has accepted what it proposes", slot, leader_state_->last);
    const std::uint64_t room = std::min<std::uint64_t>(follower.room(window), config_.max_entries_per_message);
    const LogIndex last =
        follower.last_to_send(slot, std::min({run->last, leader_state_->last, LogIndex(slot.value() + room - 1)}));
    const LogIndex decided = decided_for(follower);
    output_.send(follower.node(), encoded_accept(run->term, decided),
                 Attach{.first = slot, .last = last, .last_term = run->term});
    follower.decided_sent = std::max(follower.decided_sent, decided);
    follower.on_sent(slot, last);
  }
}

/// Asks whether the Accepts in flight have arrived, with a heartbeat that stays behind them. Its round identifies the
/// response. Repeats use the same round, so that they cause only one resend.
void MultiPaxosCore::send_probe(Follower& follower) {
  if (follower.probe_round() == 0) {
    follower.begin_probe(++leader_state_->round);
  }
  Heartbeat probe = heartbeat_for(follower, false);
  probe.round = follower.probe_round();
  probe.is_probe = 1;
  output_.send(follower.node(), encode(probe));
}

const Buffer& MultiPaxosCore::encoded_accept(Term term, LogIndex decided) {
  auto& known = leader_state_->last_accept;
  if (known.bytes.empty() || known.term != term || known.decided != decided) {
    known.term = term;
    known.decided = decided;
    known.bytes = encode(Accept{.ballot = state_.promised, .term = term, .decided = decided});
  }
  return known.bytes;
}

void MultiPaxosCore::on(NodeId from, const Accepted& message) {
  Follower* follower = leader_state_ ? find_follower(from) : nullptr;
  const auto is_outside_proposals = [&] {
    return message.first < leader_state_->first || message.last > leader_state_->last || message.first > message.last;
  };
  if (follower == nullptr || is_outside_proposals()) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  if (!follower->on_accepted(message.first, message.last)) {
    trace(TracePoint::late_acceptance_ignored, from.value(), message.first.value());
  } else {
    advance_chosen();
    if (message.first > chosen_.next()) {
      trace_out_of_order(message.first);
    }
  }
  if (!follower->has_deferred) {
    replicate_to(*follower);
  }
  send_notices(LogIndex());
  try_transfer();
}

// ---- chosen slots ---------------------------------------------------------------------------------------

/// Returns the last slot up to which a phase-2 quorum of `voters` has accepted all slots from `slot` on, in this
/// ballot. If `slot` itself has no quorum, returns `slot` - 1.
LogIndex MultiPaxosCore::chosen_until(LogIndex slot, std::span<const NodeId> voters) const {
  const auto end_of = [&](NodeId node) {
    if (node == config_.self) {
      return leader_state_->own_accepted.end_from(slot);
    }
    const Follower* follower = find_follower(node);
    return follower == nullptr ? slot.previous() : follower->end_from(slot);
  };
  return std::max(quorum::reached_by_count<LogIndex>(voters, end_of, needed(Phase::two, voters.size())),
                  slot.previous());
}

/// Advances chosen_ over all consecutive slots that have a quorum; each slot may be chosen by a different quorum. A
/// membership change needs a quorum of the old voters and one of the new voters
/// (docs/internals/design/replication.md#multi-paxos).
void MultiPaxosCore::advance_chosen() {
  const LogIndex before = chosen_;
  const LogIndex limit = leader_state_->change ? leader_state_->change->previous() : leader_state_->last;
  for (LogIndex end = chosen_; chosen_ < limit; chosen_ = end) {
    end = std::min(chosen_until(chosen_.next(), voters()), limit);
    if (end == chosen_) {
      break;
    }
  }
  if (leader_state_->change && chosen_ == limit) {
    const LogIndex slot = *leader_state_->change;
    if (chosen_until(slot, voters()) >= slot && chosen_until(slot, target_membership().voters) >= slot) {
      chosen_ = slot;
    }
  }
  if (chosen_ == before) {
    return;
  }
  if (chosen_ > leader_state_->own_accepted.end_from(before.next())) {
    trace(TracePoint::chosen_before_own_write, chosen_.value());
  }
  count_commit();
  find_spare_followers(chosen_);
  advance_commit();
}

void MultiPaxosCore::trace_out_of_order(LogIndex first) {
  if (chosen_until(first, voters()) >= first) {
    trace(TracePoint::chosen_out_of_order, first.value(), chosen_.next().value());
  }
}

/// Returns the decided index that may be sent to `follower`. A node that is not a voter of the target membership gets
/// only the commit index. So a removed voter learns of its removal only after the new voters have durably recorded the
/// change.
LogIndex MultiPaxosCore::decided_for(const Follower& follower) const {
  return target_membership().is_voter(follower.node()) ? chosen_ : commit_;
}

/// Tells the followers the decided index, unless an Accept carries it. A follower with a waiting client or local
/// readers gets it at once, because it can respond only after applying the entries. For other followers the leader
/// waits up to `commit_notice_delay`, in case another message carries the index. For indexes up to `due`, that delay is
/// over.
void MultiPaxosCore::send_notices(LogIndex due) {
  if (!leader_state_) {
    return;
  }
  const bool at_once = config_.commit_notice_delay == Duration::zero() || commit_ < chosen_;
  for (Follower& follower : leader_state_->followers) {
    const LogIndex decided = decided_for(follower);
    if (follower.decided_sent >= decided || follower.has_deferred) {
      continue;
    }
    if (!at_once && !is_delay_visible(follower) && std::max(follower.awaited, due) <= follower.decided_sent) {
      delay_notice(TracePoint::decide_delayed, chosen_);
      continue;
    }
    trace(TracePoint::decide_sent, decided.value());
    follower.decided_sent = decided;
    send(follower.node(), Decide{.ballot = state_.promised, .decided = decided});
  }
}

// ---- heartbeats -----------------------------------------------------------------------------------------

void MultiPaxosCore::start_heartbeats() {
  output_.set_timer(TimerKind::heartbeat, config_.heartbeat_interval, config_.heartbeat_interval);
}

void MultiPaxosCore::on_heartbeat_timer() {
  if (!leader_state_ || !check_quorum()) {
    return;
  }
  write_decided_if_idle();
  min_match_ = std::max(min_match_, min_durable_decided());
  for (Follower& follower : leader_state_->followers) {
    follower.on_heartbeat_tick();
  }
  age_commit_count();
  send_heartbeats(true);
  start_heartbeats();
  transfer_if_disk_stalls();
  on_transfer_tick();
}

Heartbeat MultiPaxosCore::heartbeat_for(const Follower& follower, bool regular) const {
  return {.ballot = state_.promised,
          .round = leader_state_->round,
          .decided = decided_for(follower),
          .own_from = leader_state_->own_from,
          .min_match = min_match_,
          .regular = regular};
}

void MultiPaxosCore::send_heartbeats(bool regular) {
  send_deferred();
  ++leader_state_->round;
  mark_reads_begun();
  for (Follower& follower : leader_state_->followers) {
    send(follower.node(), heartbeat_for(follower, regular));
    follower.decided_sent = std::max(follower.decided_sent, decided_for(follower));
  }
  confirm_round();
}

void MultiPaxosCore::on(NodeId from, const HeartbeatResponse& message) {
  Follower* follower = leader_state_ ? find_follower(from) : nullptr;
  if (follower == nullptr || message.round > leader_state_->round) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  if (follower->is_blocked()) {
    trace(TracePoint::follower_blocked, from.value());  // if a quorum needs it, check_quorum() ends this leadership
  } else {
    follower->acknowledged_round = std::max(follower->acknowledged_round, message.round);
  }
  note_readers(*follower, message.has_readers != 0);
  follower->is_in_repair = message.is_in_repair != 0;
  follower->on_decided(std::min(message.decided, chosen_));
  if (message.has_room != 0 && follower->release_decided() && !follower->has_deferred) {
    replicate_to(*follower);
  }
  on(from, DecideAck{.ballot = message.ballot, .durable_decided = message.durable_decided});
  if (!leader_state_) {
    return;
  }
  confirm_round();
  if (follower = find_follower(from); follower == nullptr) {
    return;
  }
  if (message.round != 0 && message.round == follower->probe_round() && follower->end_probe()) {
    trace(TracePoint::stalled_follower_resent, from.value(), follower->match().next().value());
    replicate_to(*follower);
  }
  if (!message.regular) {
    return;  // heartbeats for reads are frequent, so the code below runs only for regular ones
  }
  if (follower->take_stalled()) {
    send_probe(*follower);
  }
  follower->resume();
  replicate_to(*follower);
}

void MultiPaxosCore::on(NodeId from, const DecideAck& message) {
  Follower* follower = leader_state_ ? find_follower(from) : nullptr;
  if (follower == nullptr) {
    return;
  }
  follower->durable_decided = std::max(follower->durable_decided, std::min(message.durable_decided, chosen_));
  if (commit_ < chosen_) {
    advance_commit();
    send_notices(LogIndex());
  }
}

// ---- helpers --------------------------------------------------------------------------------------------

LogIndex MultiPaxosCore::min_durable_decided() const {
  LogIndex lowest = durable_decided_;
  for (const Follower& follower : leader_state_->followers) {
    lowest = std::min(lowest, follower.durable_decided);
  }
  return lowest;
}

}  // namespace quorate::multipaxos
