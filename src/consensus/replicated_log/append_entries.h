#pragma once
// Part of core.h: AppendEntries (Raft paper, figure 2 and 5.3). The leader sends entries and handles the responses. A
// follower compares, truncates and appends. ZAB's Sync and Broadcast work in the same way.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

// ---- the leader ----------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::replicate_to(Progress& follower, bool even_empty) {
  follower.has_deferred = false;
  if (follower.mode() == Progress::Mode::snapshot) {
    return;
  }
  const Window window{.messages = config_.window_messages, .entries = config_.window_entries};
  bool sent = false;
  while (follower.next() <= log_.last_index() && follower.may_send(window)) {
    send_append(follower);
    sent = true;
  }
  if (!sent && even_empty) {
    send_append(follower);
  } else if (follower.next() <= log_.last_index() && follower.mode() == Progress::Mode::replicate) {
    trace(Point::window_full, follower.node().value(), follower.next().value());
  }
}

/// Sends the append that begins at next(), with as many entries as the window allows.
template <class Types>
void ReplicatedLogCore<Types>::send_append(Progress& follower) {
  const bool is_discarded = follower.next() <= log_.discarded().index;
  if (is_discarded) {
    // The entry at next() is no longer in the log: it was discarded because the follower had acknowledged it earlier.
    // Probe from the first index of the log instead, the lowest that can still be sent. That probe has no entries: it
    // will probably be rejected, and it is repeated whenever the log is discarded further.
    follower.probe_from(log_.discarded().index.next());
  }
  const LogIndex previous = follower.next().previous();
  const std::optional<Term> previous_term = log_.term_at(previous);
  QUORATE_ASSERT(previous_term.has_value(), "the log has the entry before the next append", previous,
                 log_.discarded().index, log_.last_index());
  const Window window{.messages = config_.window_messages, .entries = config_.window_entries};
  const bool may_carry = follower.may_send(window) && !is_discarded;
  const std::uint64_t room =
      may_carry ? std::min<std::uint64_t>(follower.room(window), config_.max_entries_per_message) : 0;
  const std::uint64_t count = std::min(room, log_.last_index().value() - previous.value());
  const LogIndex last(previous.value() + count);
  std::optional<Attach> attach;
  if (count > 0) {
    attach = Attach{.first = follower.next(), .last = last, .last_term = log_.term_at(last).value_or(Term())};
  }
  output_.send(follower.node(), encoded_append({previous, *previous_term}), attach);
  follower.commit_sent = commit_;
  follower.quiesced_at = LogIndex();
  follower.on_sent(last);
}

template <class Types>
const Buffer& ReplicatedLogCore<Types>::encoded_append(EntryId previous) {
  auto& known = leader_state_->last_append;
  if (known.bytes.empty() || known.previous != previous || known.commit != commit_) {
    known.previous = previous;
    known.commit = commit_;
    known.bytes = encode(self().append_after(previous));
  }
  return known.bytes;
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const AppendAccepted& message) {
  Progress* follower = leader_state_ ? find_follower(from) : nullptr;
  if (follower == nullptr || message.match > log_.last_index()) {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
    return;
  }
  if (follower->mode() == Progress::Mode::snapshot && message.match >= log_.discarded().index) {
    follower->probe_from(std::max(follower->match(), message.match).next());  // the snapshot is no longer needed
  }
  if (follower->mode() == Progress::Mode::probe && message.match.next() >= follower->next()) {
    trace(Point::probe_to_replicate, from.value(), message.match.value());
  } else if (message.match < follower->match()) {
    trace(Point::late_ack_ignored, from.value(), message.match.value());
  }
  follower->has_loss = message.loss != 0;
  follower->quiesced_at = LogIndex();  // if Quiesce has overtaken the append, the append has woken the follower
  const bool counts_now = update_counts_for_quorum(*follower, message.uncounted);
  if (follower->on_accepted(message.match) || counts_now) {
    advance_commit();
  }
  if (!follower->has_deferred) {
    replicate_to(*follower);
  }
  send_notices(LogIndex());
  try_transfer();
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const AppendRejected& message) {
  Progress* follower = leader_state_ ? find_follower(from) : nullptr;
  if (follower != nullptr && message.loss != 0) {
    follower->has_loss = true;
    // A follower that has lost its log rejects entries that it had acknowledged. The code below would ignore such a
    // rejection as stale, and the follower would never be sent a snapshot.
    if (follower->has_lost_log(message.hint.index)) {
      trace(Point::follower_lost_log, from.value(), follower->match().value());
      follower->on_restarted();
      replicate_to(*follower, true);
      return;
    }
  }
  if (follower == nullptr || !follower->is_current(message.rejected)) {
    trace(Point::late_reject_ignored, from.value(), message.rejected.value());
    return;
  }
  const LogIndex hint = std::min(message.hint.index, message.rejected.previous());
  if (hint < log_.discarded().index) {
    send_snapshot(*follower);
    return;
  }
  const LogIndex agreed = std::max(log_.last_at_or_below(hint, message.hint.term).index, follower->match());
  follower->probe_from(agreed.next());
  trace(Point::reject_repairs, from.value(), follower->next().value());
  replicate_to(*follower, true);
}

// ---- a follower ----------------------------------------------------------------------------------------

/// Compares the logs at `previous`, and appends what is new (Raft paper, 5.3). In ZAB, the append with the first entry
/// of an epoch ends the synchronisation: the history and its epoch become durable in the same write.
template <class Types>
void ReplicatedLogCore<Types>::handle_append_entries(NodeId from, EntryId previous, LogIndex leader_commit,
                                                     Entries entries) {
  const LogIndex covered(previous.index.value() + entries.size());
  if (previous.index < log_.discarded().index) {
    // Discarded entries are committed, so they equal the leader's: only later ones can be new.
    const std::uint64_t known =
        std::min<std::uint64_t>(entries.size(), log_.discarded().index.value() - previous.index.value());
    entries = entries.subspan(static_cast<std::size_t>(known));
  } else if (!log_.has(previous)) {
    reject_append(from, previous);
    return;
  }
  if (!store(entries)) {
    return;
  }
  verified_ = std::max(verified_, covered);  // the log equals the leader's up to here
  learn_commit(leader_commit);
  send(from,
       AppendAccepted{.term = hard_.term,
                      .match = covered,
                      .uncounted = !repair_.may_vote(),
                      .loss = repair_.loss_to_report(config_)},
       log_write_seq_);
}

/// Rejects an append, with a hint that names the last entry at which the logs can still agree. The hint lets the leader
/// skip a whole conflicting term per rejection (Raft paper, end of 5.3).
///
/// The rejection must not overtake acknowledgements that wait for the disk. The leader would take one of them for the
/// response to its resend, and would then resend again for each further append that it had sent after the gap.
template <class Types>
void ReplicatedLogCore<Types>::reject_append(NodeId from, EntryId previous) {
  if (previous.index > log_.last_index()) {
    trace(Point::append_rejected_missing, previous.index.value(), log_.last_index().value());
  } else {
    trace(Point::append_rejected_conflict, previous.index.value(),
          log_.term_at(previous.index).value_or(Term()).value());
  }
  const AppendRejected rejection{.term = hard_.term,
                                 .rejected = previous.index,
                                 .hint = log_.last_at_or_below(previous.index, previous.term),
                                 .loss = repair_.loss_to_report(config_)};
  send(from, rejection, log_write_seq_);
}

template <class Types>
bool ReplicatedLogCore<Types>::are_valid_entries(EntryId previous, Entries entries) const {
  EntryId before = previous;
  if (before.term > hard_.term || before.index.is_none() != before.term.is_none()) {
    return false;
  }
  for (const Entry& entry : entries) {
    // Terms never decrease along a log, and none exceeds the current term.
    const bool has_bad_term = entry.id.term < before.term || entry.id.term > hard_.term || entry.id.term.is_none();
    if (entry.id.index != before.index.next() || has_bad_term) {
      return false;
    }
    if (entry.kind == EntryKind::configuration && !decode_configuration(entry.payload.view())) {
      return false;
    }
    before = entry.id;
  }
  return true;
}

template <class Types>
bool ReplicatedLogCore<Types>::store(Entries entries) {
  std::size_t known = 0;
  while (known < entries.size() && log_.has(entries[known].id)) {
    ++known;
  }
  if (known > 0) {
    trace(Point::entries_already_there, known);
  }
  if (known == entries.size()) {
    return true;
  }
  entries = entries.subspan(known);
  const LogIndex first = entries.front().id.index;
  if (first <= log_.last_index()) {
    if (first <= verified_) {
      trace(Point::append_conflicts_with_commit, first.value());
      return false;
    }
    trace(Point::conflict_truncated, first.value(), log_.last_index().value());
    truncate_from(first);
  }
  std::vector<PersistOp>& ops = output_.write();
  ops.reserve(ops.size() + entries.size());
  bool has_configuration = false;
  for (const Entry& entry : entries) {
    ops.emplace_back(Put{entry});
    log_.append(entry.id.term);
    has_configuration |= entry.kind == EntryKind::configuration;
  }
  log_write_seq_ = output_.issued();
  if (has_configuration) {
    for (const Entry& entry : entries) {
      adopt_configuration(entry);
    }
  }
  return true;
}

template <class Types>
void ReplicatedLogCore<Types>::adopt_configuration(const Entry& entry) {
  if (entry.kind != EntryKind::configuration) {
    return;
  }
  std::optional<Configuration> configuration = decode_configuration(entry.payload.view());
  QUORATE_ASSERT(configuration.has_value(), "checked before anything was written", entry.id.index);
  trace(Point::membership_adopted, entry.id.index.value());
  memberships_.add(std::move(configuration->membership), entry.id);
  emit(ConfigurationChanged{.membership = memberships_.current(),
                            .id = entry.id,
                            .committed = false,
                            .member_urls = std::move(configuration->member_urls)});
  apply_membership(RoleCause::members_changed);
}

template <class Types>
void ReplicatedLogCore<Types>::truncate_from(LogIndex index) {
  if (index > log_.last_index()) {
    return;
  }
  output_.write().emplace_back(TruncateFrom{index});
  log_write_seq_ = output_.issued();
  log_.truncate_from(index);
  verified_ = std::min(verified_, log_.last_index());
  const LogIndex rolled_back = memberships_.latest().id.index;
  if (memberships_.truncate_from(index)) {
    trace(Point::membership_rolled_back, rolled_back.value());
    const MembershipHistory::Version& latest = memberships_.latest();
    emit(ConfigurationChanged{
        .membership = latest.membership, .id = latest.id, .committed = latest.id.index <= commit_, .member_urls = {}});
    apply_membership(RoleCause::members_changed_back);
  }
}

}  // namespace quorate::consensus
