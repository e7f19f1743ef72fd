// Phase 1: a candidate chooses a ballot and collects the promises of a quorum. The promises cover all slots that it
// does not know to be decided. The candidate then proposes the values that the promises reported ("Paxos Made Simple",
// sections 2.2 and 3).

#include <algorithm>

#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

/// PromiseProgress uses TermRuns as a plain set of slots, so every run has this dummy term.
constexpr Term kReported{1};

}  // namespace

// ---- requests -------------------------------------------------------------------------------------------

void MultiPaxosCore::prepare(bool by_transfer) {
  state_.promised = next_ballot(state_.promised, config_.self);
  state_.proposer = config_.self;
  write_state();
  watermark_ = chosen_;
  learning_.reset();
  change_role(Role::candidate, NodeId(), by_transfer ? RoleCause::transferred_leadership : RoleCause::would_be_elected);
  reset_election_timer(LeaderContact::none);
  campaign_.emplace();
  campaign_->ballot = state_.promised;
  campaign_->by_transfer = by_transfer;
  campaign_->own_promise = output_.state_write();
  begin_phase_1();
}

/// Requests promises from the voters that are responsible for the first undecided slot. If the voters change, phase 1
/// starts again in the same ballot.
void MultiPaxosCore::begin_phase_1() {
  campaign_->first = commit_.next();
  campaign_->acceptors.clear();
  campaign_->found.clear();
  campaign_->tally.clear();
  for (const NodeId node : voters()) {
    if (node != config_.self) {
      campaign_->acceptors.push_back(PromiseProgress(node));
    }
  }
  trace(TracePoint::prepare_started, round(), campaign_->first.value());
  for (const PromiseProgress& acceptor : campaign_->acceptors) {
    request_promise(acceptor);
  }
  output_.set_timer(TimerKind::retry, config_.heartbeat_interval, config_.heartbeat_interval);
}

/// Sends Prepare for the slots that the acceptor has not reported.
void MultiPaxosCore::request_promise(const PromiseProgress& acceptor) {
  send(acceptor.node, Prepare{.ballot = state_.promised,
                              .first = first_unreported(acceptor),
                              .by_transfer = campaign_->by_transfer,
                              .probe = acceptor.probe});
}

/// Asks the acceptors whose report is incomplete whether the rest is still on its way. That also keeps them from
/// campaigning, so it ends if their values never arrive.
void MultiPaxosCore::probe_acceptors() {
  for (PromiseProgress& acceptor : campaign_->acceptors) {
    if (!is_complete(acceptor) && !acceptor.stall.is_blocked()) {
      acceptor.probe = acceptor.probe == 0 ? ++last_probe_ : acceptor.probe;
      request_promise(acceptor);
    }
  }
}

void MultiPaxosCore::on_retry_timer() {
  if (!is_preparing()) {
    return;
  }
  probe_acceptors();
  if (learning_) {
    on_learn_tick();
  }
  output_.set_timer(TimerKind::retry, config_.heartbeat_interval, config_.heartbeat_interval);
}

// ---- responses ------------------------------------------------------------------------------------------

/// Finds or adds the entry of `node` in the sorted list. A non-voter may respond too, but its response does not count.
PromiseProgress& MultiPaxosCore::acceptor_of(NodeId node) {
  std::vector<PromiseProgress>& all = campaign_->acceptors;
  const auto at = std::ranges::lower_bound(all, node, {}, &PromiseProgress::node);
  if (at != all.end() && at->node == node) {
    return *at;
  }
  return *all.insert(at, PromiseProgress(node));
}

PromiseProgress* MultiPaxosCore::find_acceptor(NodeId node) {
  const auto at = std::ranges::find(campaign_->acceptors, node, &PromiseProgress::node);
  return at == campaign_->acceptors.end() ? nullptr : &*at;
}

LogIndex MultiPaxosCore::first_unreported(const PromiseProgress& acceptor) const {
  return acceptor.reported.end_from(campaign_->first).next();
}

void MultiPaxosCore::on(NodeId from, const Promise& message) {
  if (!is_preparing() || message.first < campaign_->first) {
    trace(TracePoint::promise_late, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  PromiseProgress& acceptor = acceptor_of(from);
  acceptor.has_reported = true;
  acceptor.conditional = message.conditional;
  acceptor.decided = std::max(acceptor.decided, message.decided);
  acceptor.last = std::max(acceptor.last, message.last);
  if (message.decided >= campaign_->first) {
    // An acceptor omits decided slots from its promise. Mark them as reported anyway: the candidate can fetch them.
    acceptor.reported.set(campaign_->first, message.decided, kReported);
  }
  if (!is_complete(acceptor)) {
    // Large values may need longer than an election timeout. A new ballot would only have them sent again.
    reset_election_timer(LeaderContact::none);
  }
  check_phase_1();
}

void MultiPaxosCore::on(NodeId from, const PromisedRun& message, Entries entries) {
  const LogIndex first = entries.empty() ? LogIndex() : entries.front().id.index;
  const bool has_bad_ballot = message.accepted > message.ballot || message.accepted < message.term;
  if (!are_valid_entries(first, entries, message.ballot) || has_bad_ballot || message.after >= first) {
    trace_refused(from, entries);
    return;
  }
  if (!is_preparing() || message.after < campaign_->first.previous()) {
    trace(TracePoint::promise_late, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  if (const auto other = std::ranges::find_if(entries, [&](const Entry& one) { return one.id.term != message.term; });
      other != entries.end()) {
    // The sender overwrote an attached entry while this message waited in its queue. It must have promised a higher
    // ballot by then, so this message is stale.
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  for (const Entry& entry : entries) {
    AcceptedValue& found = campaign_->found[entry.id.index];
    if (message.accepted > found.accepted) {
      found = {message.accepted, entry};
    }
  }
  PromiseProgress& acceptor = acceptor_of(from);
  const LogIndex missing = first_unreported(acceptor);
  acceptor.reported.set(message.after.next(), entries.back().id.index, kReported);
  if (first_unreported(acceptor) > missing) {
    acceptor.stall.on_progress();
  }
  check_phase_1();
}

/// Only traces the refusal, because admit() has already adopted the higher ballot. The losing candidate retries after a
/// random timeout, so that two candidates do not preempt each other forever (P-04).
void MultiPaxosCore::on(NodeId from, const Refused& message) {
  trace(TracePoint::refusal_heard, from.value(), Ballot::of(message.requested).round);
}

// ---- is phase 1 complete? -------------------------------------------------------------------------------

/// True if the acceptor has promised, and has reported all accepted slots that it does not know to be decided.
bool MultiPaxosCore::is_complete(const PromiseProgress& acceptor) const {
  return acceptor.has_reported && acceptor.reported.end_from(campaign_->first) >= acceptor.last;
}

bool MultiPaxosCore::has_promised(NodeId node, bool unconditionally) const {
  if (node == config_.self) {
    return campaign_->own_promise.is_none() && !(unconditionally && is_uncertain());
  }
  const auto at = std::ranges::lower_bound(campaign_->acceptors, node, {}, &PromiseProgress::node);
  if (at == campaign_->acceptors.end() || at->node != node) {
    return false;
  }
  return is_complete(*at) && !(unconditionally && at->conditional);
}

void MultiPaxosCore::check_phase_1() {
  if (is_preparing() && commit_ < chosen_) {
    advance_commit();  // commit first: that may change the voters, which invalidates the promises so far
  }
  if (!is_preparing()) {
    return;
  }
  const auto count = [this](bool unconditionally) {
    return static_cast<std::size_t>(
        std::ranges::count_if(voters(), [&](NodeId node) { return has_promised(node, unconditionally); }));
  };
  const bool has_unconditional_quorum = count(true) >= needed(Phase::one, voters().size());
  if (!has_unconditional_quorum && count(false) < voters().size()) {
    return;
  }
  if (learn_from_acceptors()) {
    return;
  }
  if (!has_unconditional_quorum) {
    // The quorum includes voters with damaged disks. That is allowed here, because all voters have responded.
    trace(TracePoint::elected_unanimously, round());
  }
  become_leader();
}

/// Fetches the slots that an acceptor knows to be decided, instead of proposing them again. Returns true while some of
/// those slots are not committed here.
bool MultiPaxosCore::learn_from_acceptors() {
  const PromiseProgress* furthest = nullptr;
  for (const PromiseProgress& acceptor : campaign_->acceptors) {
    if (acceptor.decided > commit_ && (furthest == nullptr || acceptor.decided > furthest->decided)) {
      furthest = &acceptor;
    }
  }
  if (furthest == nullptr) {
    return commit_ < chosen_;  // wait until the decided index is durable on this node
  }
  if (furthest->decided > chosen_ && (!learning_ || learning_->target < furthest->decided)) {
    trace(TracePoint::promise_lacks_decided, furthest->node.value(), furthest->decided.value());
    request_decided(furthest->node, furthest->decided);
  }
  return true;
}

// ---- leading --------------------------------------------------------------------------------------------

void MultiPaxosCore::become_leader() {
  const LogIndex first = commit_.next();
  trace(TracePoint::proposer_elected, round(), first.value());
  emit(CancelTimer{TimerKind::election});
  emit(CancelTimer{TimerKind::retry});
  LogIndex last = std::max(commit_, log_.last());
  for (const PromiseProgress& acceptor : campaign_->acceptors) {
    last = std::max(last, acceptor.last);
  }
  if (!campaign_->found.empty()) {
    last = std::max(last, campaign_->found.rbegin()->first);
  }
  leader_state_.emplace();
  leader_state_->first = first;
  leader_state_->last = last;
  propose_recovered_values();
  heard_any_leader_ = true;
  learning_.reset();
  campaign_.reset();
  if (!leader_state_->change) {
    trust_own_log();  // phase 1 has recovered every value that may have been chosen
    change_role(Role::leader, config_.self, RoleCause::promised);
    leader_contact_ = LeaderContact::none;
    leader_state_->own_from = leader_state_->last.next();
    put({.id = {leader_state_->own_from, state_.promised}, .kind = EntryKind::noop, .payload = config_.noop_payload});
    leader_state_->last = leader_state_->own_from;
  }
  update_followers();
  finish_own_write(first, leader_state_->last);
  start_heartbeats();
}

/// For each open slot the leader proposes the value that was accepted in the highest ballot, or a no-op if there is
/// none (P-03). It accepts all of them itself, in its own ballot, with one write. It stops at a membership change,
/// because the new voters decide the later slots. It must first commit the change and run phase 1 again.
void MultiPaxosCore::propose_recovered_values() {
  const LogIndex end = leader_state_->last;
  for (LogIndex slot = leader_state_->first; slot <= end; slot = slot.next()) {
    const Term own = log_.accepted_at(slot);
    const auto found = campaign_->found.find(slot);
    if (found != campaign_->found.end() && found->second.accepted > own) {
      trace(TracePoint::value_adopted, slot.value(), Ballot::of(found->second.accepted).round);
      put(found->second.entry);
    } else if (own.is_none()) {
      trace(TracePoint::gap_filled, slot.value());
      put({.id = {slot, state_.promised}, .kind = EntryKind::noop, .payload = config_.noop_payload});
    }
    if (changes_.contains(slot)) {
      trace(TracePoint::change_found, slot.value());
      leader_state_->change = slot;
      leader_state_->last = slot;
      break;
    }
  }
  if (leader_state_->last >= leader_state_->first) {
    log_.vote(leader_state_->first, leader_state_->last, state_.promised);
    write_state();
  }
}

}  // namespace quorate::multipaxos
