// The acceptor: its promises and acceptances ("Paxos Made Simple", section 2.2).

#include <algorithm>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- promises -------------------------------------------------------------------------------------------

void MultiPaxosCore::on(NodeId from, const Prepare& message) {
  const std::uint64_t requested = Ballot::of(message.ballot).round;
  if (is_damaged()) {
    // This node lost data and no longer knows what it has accepted, so it promises nothing. Even a conditional promise
    // would be unsafe, because other voters may be damaged too.
    trace(TracePoint::damaged_promises_nothing, from.value(), requested);
    return;
  }
  if (message.ballot > state_.promised) {
    if (config_.check_quorum && !message.by_transfer && trusts_leader()) {
      trace(TracePoint::prepare_ignored_leader_alive, from.value(), requested);
      return;
    }
    adopt_ballot(message.ballot, NodeId(), RoleCause::higher_prepare);
    state_.proposer = from;
    write_state();
    trace(is_uncertain() ? TracePoint::promise_given_conditionally : TracePoint::promise_given, from.value(),
          requested);
    promise(from, message.first);
    return;
  }
  const bool is_repeated_prepare =
      message.ballot == state_.promised && (state_.proposer.is_none() || state_.proposer == from);
  if (is_repeated_prepare && leader_.is_none()) {
    trace(TracePoint::promise_repeated, from.value(), requested);
    if (message.probe != 0) {
      reset_election_timer(LeaderContact::none);  // the candidate still waits for this node's values
    }
    promise(from, message.first, message.probe);
    return;
  }
  trace(TracePoint::prepare_refused, from.value(), requested);
  send(from, Refused{.ballot = state_.promised, .requested = message.ballot});
}

/// Sends a Promise and the slots accepted from `first` on. Decided slots are omitted, because the candidate can request
/// them. Sometimes this node must not reveal yet that a slot is decided (see decided_reported_to()). It then reports
/// the value as accepted in the ballot just promised, which forces the candidate to propose that value. The response
/// to a probe has no values, because they may still be on their way.
void MultiPaxosCore::promise(NodeId to, LogIndex first, std::uint64_t probe) {
  const LogIndex decided = decided_reported_to(to);
  QUORATE_ASSERT(decided >= log_.discarded().index, "discarded slots are reported as decided", decided,
                 log_.discarded().index);
  send(to, Promise{.ballot = state_.promised,
                   .first = first,
                   .decided = decided,
                   .last = log_.last(),
                   .conditional = is_uncertain()});
  if (probe != 0) {
    respond_to_probe(to, probe);
    return;
  }
  LogIndex after = std::max(first.previous(), decided);
  for (std::optional<SlotLog::Segment> run = log_.segment_from(after.next()); run;
       run = log_.segment_from(after.next())) {
    const bool is_decided = run->first <= commit_;
    const std::uint64_t room = run->first.value() + config_.max_entries_per_message - 1;
    const LogIndex end(std::min({run->last.value(), room, is_decided ? commit_.value() : room}));
    output_.send(to,
                 encode(PromisedRun{.ballot = state_.promised,
                                    .after = after,
                                    .term = run->term,
                                    .accepted = is_decided ? state_.promised : run->accepted}),
                 Attach{.first = run->first, .last = end, .last_term = run->term});
    after = end;
  }
}

// ---- acceptances ----------------------------------------------------------------------------------------

bool MultiPaxosCore::follow(NodeId from) {
  if (is_leader() || (!state_.proposer.is_none() && state_.proposer != from)) {
    trace(TracePoint::unexpected_proposer, from.value(), round());
    return false;
  }
  if (leader_ != from || campaign_) {
    state_.proposer = from;
    become_follower(from, RoleCause::leader_heard);
  }
  on_leader_contact();
  return true;
}

void MultiPaxosCore::on(NodeId from, const Accept& message, Entries entries) {
  const LogIndex first = entries.empty() ? LogIndex() : entries.front().id.index;
  if (!are_valid_entries(first, entries, message.ballot)) {
    trace_refused(from, entries);
    return;
  }
  QUORATE_ASSERT(message.ballot >= state_.promised, "nothing is accepted below the promise", message.ballot,
                 state_.promised);
  if (!follow(from)) {
    return;
  }
  if (const auto other = std::ranges::find_if(entries, [&](const Entry& one) { return one.id.term != message.term; });
      other != entries.end()) {
    // The entry was replaced at the sender while the message was queued, so it is no longer part of this proposal.
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  const LogIndex last = entries.back().id.index;
  if (last.value() > commit_.value() + Follower::kMaxAhead) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
  } else if (accept(entries, message.term)) {
    send(from, Accepted{.ballot = state_.promised, .first = first, .last = last}, log_write_seq_);
  }
  learn_watermark(message.decided);
}

/// True if the indexes have no gap, no term is above `highest`, and the configurations can be decoded.
bool MultiPaxosCore::are_valid_entries(LogIndex first, Entries entries, Term highest) const {
  if (entries.empty() || first.is_none()) {
    return false;
  }
  for (const Entry& entry : entries) {
    const bool is_readable =
        entry.kind != EntryKind::configuration || decode_configuration(entry.payload.view()).has_value();
    const bool has_bad_ballot = entry.id.term.is_none() || entry.id.term > highest;
    if (entry.id.index != first || has_bad_ballot || !is_readable) {
      return false;
    }
    first = first.next();
  }
  return true;
}

/// Accepts the values; returns false if a slot already has a different value in this ballot, or is decided
/// differently. Every later ballot proposes the decided value, unless disks have forgotten it.
bool MultiPaxosCore::accept(Entries entries, Term term) {
  while (!entries.empty() && entries.front().id.index <= chosen_) {
    if (const EntryId id = entries.front().id; id.index > log_.discarded().index && !log_.has(id)) {
      trace(TracePoint::stale_message_ignored, state_.proposer.value(), round());
      return false;
    }
    entries = entries.subspan(1);
  }
  while (!entries.empty() && log_.has(entries.front().id) &&
         log_.accepted_at(entries.front().id.index) == state_.promised) {
    trace(TracePoint::slots_already_accepted, entries.front().id.index.value());
    entries = entries.subspan(1);
  }
  if (entries.empty()) {
    return true;
  }
  const LogIndex first = entries.front().id.index;
  const LogIndex last = entries.back().id.index;
  for (const Entry& entry : entries) {
    if (!log_.has(entry.id) && log_.accepted_at(entry.id.index) == state_.promised) {
      trace(TracePoint::unexpected_proposer, state_.proposer.value(), round());
      return false;
    }
  }
  if (const LogIndex end = log_.end_from(chosen_.next()); end < first.previous()) {
    trace(TracePoint::accepted_behind_hole, first.value(), end.value());
  }
  std::vector<PersistOp>& ops = output_.write();
  ops.reserve(ops.size() + entries.size());
  for (const Entry& entry : entries) {
    if (!log_.has(entry.id)) {
      put(entry);
    }
  }
  if (term < state_.promised) {
    log_.vote(first, last, state_.promised);
    write_state();
  }
  log_write_seq_ = output_.issued();
  constexpr std::uint64_t kPersistDecidedEvery = 256;
  if (chosen_.value() >= written_decided_.value() + kPersistDecidedEvery) {
    write_decided();
  }
  return true;
}

void MultiPaxosCore::put(const Entry& entry) {
  const LogIndex slot = entry.id.index;
  if (!log_.accepted_at(slot).is_none()) {
    trace(TracePoint::accepted_value_replaced, slot.value());
  }
  output_.write().emplace_back(Put{entry});
  log_.put(slot, slot, entry.id.term);
  if (entry.kind == EntryKind::configuration || changes_.contains(slot)) {
    record_change(entry);
  }
}

std::vector<AcceptedRun> MultiPaxosCore::uncommitted_slots() const {
  std::vector<AcceptedRun> runs;
  for (auto run = log_.segment_from(commit_.next()); run; run = log_.segment_from(run->last.next())) {
    runs.push_back(*run);
  }
  return runs;
}

/// Promises a ballot above all lost promises, as a restart with an uncertain tail does.
void MultiPaxosCore::handle(const RolledBack& input) {
  uncertain_tail_ = !input.is_withdrawn;
  if (uncertain_tail_) {
    adopt_ballot(next_ballot(std::max(input.highest_term, state_.promised), NodeId()), NodeId(),
                 RoleCause::higher_message);
  }
}

/// Resolves the uncertainty about a damaged log tail (P-06). The tail may have held promises or acceptances that others
/// rely on. At its restart, this node raised its promised ballot above all of those. So the current leader ran phase 1
/// later, and did not rely on this replica. Everything that earlier leaders proposed lies before `own_from`, the first
/// slot of the current leader's own proposals. Once that slot is committed here, nothing is missing.
void MultiPaxosCore::settle_tail(LogIndex own_from) {
  if (is_uncertain() && !own_from.is_none() && commit_ >= own_from) {
    trust_own_log();
    trace(TracePoint::uncertain_tail_settled, commit_.value());
  }
}

}  // namespace quorate::multipaxos
