// The proposer: phase 1, phase 2, and back-off after losing to another proposer ("Paxos Made Simple", section 2.2).

#include <algorithm>
#include <utility>

#include "consensus/contract/message_fields.h"
#include "consensus/paxos/core.h"

namespace quorate::paxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

/// The back-off delay is random, between zero and a quarter of a heartbeat interval. The upper limit doubles with each
/// further round lost to another proposer, at most kMaxDoublings times.
constexpr Duration::rep kBackOffsPerHeartbeat = 4;
constexpr unsigned kMaxDoublings = 6;

}  // namespace

// ---- rounds ---------------------------------------------------------------------------------------------

void PaxosCore::begin(const CellProposal& proposal) {
  const ByteView name = proposal.cell.view();
  const bool fits = !name.empty() && name.size() <= kMaxCellBytes && proposal.value.size() <= kMaxValueBytes;
  const auto cell = cells_.find(name);
  if (fits && cell != cells_.end() && cell->second.decided) {
    trace(TracePoint::proposal_too_late);
    report(Chosen{cell->first, cell->second.value});
    return;
  }
  const auto known = attempts_.find(name);
  if (!fits || (known == attempts_.end() && attempts_.size() >= kMaxOpenCells)) {
    trace(TracePoint::proposal_refused);
    report(CellRefused{proposal.request_id});
    return;
  }
  if (known != attempts_.end()) {
    // This node proposes at most one value per round. Further clients that propose for the same cell just learn which
    // value is chosen.
    trace(TracePoint::proposal_joins);
    if (!known->second.client_value) {
      known->second.client_value = proposal.value;
    }
    return;
  }
  const auto attempt = attempts_.try_emplace(proposal.cell).first;
  attempt->second.client_value = proposal.value;
  begin_round(attempt->first, attempt->second);
}

void PaxosCore::begin_round(const Buffer& name, Attempt& attempt) {
  const auto cell = cells_.find(name);
  const Ballot& seen = cell == cells_.end() ? floor_ : std::max(floor_, cell->second.promised);
  attempt.phase = Phase::preparing;
  const std::uint64_t round = std::max({seen.round, attempt.ballot.round, attempt.refused_for.round}) + 1;
  attempt.ballot = {.round = round, .proposer = config_.self, .incarnation = config_.incarnation};
  attempt.found = {};
  attempt.value = {};
  attempt.tally.clear();
  attempt.probes.clear();
  attempt.refused_for = {};
  attempt.is_old = false;
  attempt.reads.insert(attempt.reads.end(), attempt.late_reads.begin(), attempt.late_reads.end());
  attempt.late_reads.clear();
  trace(TracePoint::prepare_started, round);
  send_to_voters(Prepare{name.view(), attempt.ballot});
  promise_own(name, attempt);
}

void PaxosCore::probe_voters(const Buffer& name, Attempt& attempt) {
  for (const NodeId voter : voters()) {
    if (voter != config_.self) {
      send_probe(voter, name, attempt);
    }
  }
}

/// Asks a voter that has not responded whether a message is lost. A large value may still be on its way, in either
/// direction. Repeats use the same number, so that they cause only one resend.
void PaxosCore::send_probe(NodeId voter, const Buffer& name, Attempt& attempt) {
  if (attempt.tally.vote_of(voter) == quorum::Vote::none && attempt.phase != Phase::waiting) {
    std::uint64_t& probe = attempt.probes[voter];
    probe = probe == 0 ? ++last_probe_ : probe;
    send(voter, Prepare{name.view(), attempt.ballot, probe});
  }
}

/// Called when the voter has responded to a probe. Resends the current phase's request, unless it has voted.
void PaxosCore::resend_request(NodeId voter, const Buffer& name, Attempt& attempt) {
  attempt.probes.erase(voter);
  if (attempt.tally.vote_of(voter) != quorum::Vote::none || attempt.phase == Phase::waiting) {
    return;
  }
  trace(TracePoint::round_repeated, attempt.ballot.round);
  if (attempt.phase == Phase::preparing) {
    send(voter, Prepare{name.view(), attempt.ballot});
  } else {
    send(voter, Accept{name.view(), attempt.ballot, attempt.value.view()});
  }
}

void PaxosCore::check_phase_1(const Buffer& name, Attempt& attempt) {
  if (outcome_of(attempt) != quorum::Outcome::won) {
    return;
  }
  if (attempt.found.is_none() && !attempt.client_value) {
    trace(TracePoint::read_finds_nothing, attempt.ballot.round);
    serve(attempt.reads);
    if (attempt.late_reads.empty()) {
      attempts_.erase(attempts_.find(name));
    } else {
      // Reads that arrived during this round need a new round, because a higher ballot may have chosen a value before
      // they arrived.
      begin_round(name, attempt);
    }
    return;
  }
  if (attempt.found.is_none()) {
    trace(TracePoint::own_value_proposed, attempt.ballot.round);
    attempt.value = *attempt.client_value;
  } else {
    trace(attempt.client_value ? TracePoint::value_adopted : TracePoint::read_finishes, attempt.ballot.round,
          attempt.found.round);
  }
  begin_phase_2(name, attempt);
}

void PaxosCore::begin_phase_2(const Buffer& name, Attempt& attempt) {
  attempt.phase = Phase::accepting;
  attempt.tally.clear();
  attempt.probes.clear();
  attempt.is_old = false;
  send_to_voters(Accept{name.view(), attempt.ballot, attempt.value.view()});
  accept_own(name, attempt);
  if (outcome_of(attempt) == quorum::Outcome::lost) {
    back_off();
    attempt.phase = Phase::waiting;
  }
}

void PaxosCore::check_phase_2(const Buffer& name, Attempt& attempt) {
  if (outcome_of(attempt) != quorum::Outcome::won) {
    return;
  }
  trace(TracePoint::chosen, attempt.ballot.round);
  duels_lost_ = 0;
  const Message decided = Decided{name.view(), attempt.value.view()};
  const Buffer bytes = encode(decided);
  for (const NodeId member : membership_.all_nodes()) {
    if (member != config_.self) {
      output_.send(member, bytes);
    }
  }
  decide(name, Buffer(attempt.value));
}

// ---- responses ------------------------------------------------------------------------------------------

quorum::Outcome PaxosCore::outcome_of(const Attempt& attempt) const {
  const std::size_t needed_votes = needed(attempt.phase);
  std::size_t granted = 0;
  std::size_t missing = 0;
  for (const NodeId voter : voters()) {
    const quorum::Vote response = attempt.tally.vote_of(voter);
    granted += response == quorum::Vote::granted ? 1U : 0U;
    missing += response == quorum::Vote::none ? 1U : 0U;
  }
  if (granted >= needed_votes) {
    return quorum::Outcome::won;
  }
  if (granted + missing >= needed_votes) {
    return quorum::Outcome::pending;
  }
  return quorum::Outcome::lost;
}

/// Counts one vote, and advances the attempt if the outcome is clear. `attempt` may have been destroyed when this
/// returns.
void PaxosCore::count(NodeId from, Buffer name, Attempt& attempt, bool granted) {
  if (!attempt.tally.record(from, granted)) {
    return;
  }
  if (outcome_of(attempt) == quorum::Outcome::lost) {
    trace(TracePoint::backed_off, attempt.refused_for.round);
    attempt.phase = Phase::waiting;
    back_off();
  } else if (attempt.phase == Phase::preparing) {
    check_phase_1(name, attempt);
  } else {
    check_phase_2(name, attempt);
  }
}

void PaxosCore::on(NodeId from, const Promise& message) {
  const auto at = attempts_.find(message.cell);
  const bool is_of_this_round =
      at != attempts_.end() && at->second.phase == Phase::preparing && at->second.ballot == message.ballot;
  if (!is_of_this_round || !is_voter(from)) {
    trace(TracePoint::promise_late, from.value(), message.ballot.round);
    return;
  }
  Attempt& attempt = at->second;
  if (!message.accepted.is_none() && message.accepted > attempt.found) {
    attempt.found = message.accepted;
    attempt.value = Buffer::copy_of(message.value);
  }
  count(from, at->first, attempt, true);
}

void PaxosCore::on(NodeId from, const Accepted& message) {
  const auto at = attempts_.find(message.cell);
  const bool is_for_other_attempt =
      at == attempts_.end() || at->second.phase != Phase::accepting || at->second.ballot != message.ballot;
  if (is_for_other_attempt || !is_voter(from)) {
    trace(TracePoint::acceptance_late, from.value(), message.ballot.round);
    return;
  }
  count(from, at->first, at->second, true);
}

void PaxosCore::on(NodeId from, const Refused& message) {
  if (message.cell.empty()) {
    on_recovery_refused(from, message);
    return;
  }
  const auto at = attempts_.find(message.cell);
  if (at == attempts_.end() || at->second.phase == Phase::waiting || at->second.ballot != message.ballot) {
    return;
  }
  trace(TracePoint::refusal_heard, from.value(), message.promised.round);
  at->second.refused_for = std::max(at->second.refused_for, message.promised);
  count(from, at->first, at->second, false);
}

void PaxosCore::on(NodeId from, const ProbeResponse& message) {
  if (message.cell.empty()) {
    on_recovery_probed(from, message.probe);
    return;
  }
  const auto at = attempts_.find(message.cell);
  if (at == attempts_.end()) {
    return;
  }
  if (const auto sent = at->second.probes.find(from);
      sent != at->second.probes.end() && sent->second == message.probe) {
    resend_request(from, at->first, at->second);
  }
}

/// Counts the votes of this replica's own acceptor that have become durable. Like any vote, they must not count sooner.
void PaxosCore::count_own_votes() {
  while (!own_votes_.empty() && own_votes_.front().write_seq <= output_.durable()) {
    const OwnVote vote = std::move(own_votes_.front());
    own_votes_.pop_front();
    const auto at = attempts_.find(vote.cell);
    if (at != attempts_.end() && at->second.ballot == vote.ballot && at->second.phase == vote.phase) {
      count(config_.self, at->first, at->second, true);
    }
  }
}

// ---- timers ---------------------------------------------------------------------------------------------

/// Arms the back-off timer, which all cells share. Dueling proposers eventually make progress because each waits for a
/// random time, which grows with each round that it loses (P-04).
void PaxosCore::back_off() {
  if (is_backing_off_) {
    return;
  }
  is_backing_off_ = true;
  const Duration::rep doublings = Duration::rep{1} << std::min(duels_lost_, kMaxDoublings);
  const Duration longest = config_.heartbeat_interval / kBackOffsPerHeartbeat * doublings;
  output_.set_timer(TimerKind::retry, Duration(), longest);
  ++duels_lost_;
}

void PaxosCore::on_back_off_timer() {
  is_backing_off_ = false;
  for (auto& [name, attempt] : attempts_) {
    if (attempt.phase == Phase::waiting) {
      begin_round(name, attempt);
    }
  }
}

/// Arms the response timeout while attempts are open, and cancels both timers when none are. The timeout is separate
/// from the back-off timer, so that contended cells do not delay the retries of other cells.
void PaxosCore::keep_timers() {
  if (!awaits_responses_ && !attempts_.empty()) {
    awaits_responses_ = true;
    output_.set_timer(TimerKind::election, config_.heartbeat_interval, 2 * config_.heartbeat_interval);
  }
  if (!attempts_.empty()) {
    return;
  }
  if (std::exchange(awaits_responses_, false)) {
    emit(CancelTimer{TimerKind::election});
  }
  if (std::exchange(is_backing_off_, false)) {
    emit(CancelTimer{TimerKind::retry});
  }
}

void PaxosCore::on_round_timeout() {
  awaits_responses_ = false;
  for (auto& [name, attempt] : attempts_) {
    if (attempt.phase == Phase::waiting || !std::exchange(attempt.is_old, true)) {
      continue;
    }
    if (attempt.refused_for.is_none()) {
      probe_voters(name, attempt);
    } else {
      trace(TracePoint::round_overtaken, attempt.ballot.round);
      begin_round(name, attempt);
    }
  }
}

}  // namespace quorate::paxos
