// How an acceptor that lost its state recovers (P-06; "Paxos Made Live", section 5.1).
//
// The acceptor may have promised and accepted anything in any cell, and others may rely on that. So it does not vote.
// Instead it runs a recovery: phase 1 of one ballot for all cells at once. The others promise that ballot in every
// cell, and report what they have accepted.
//
// After enough responses, every quorum has a voter that refuses lower ballots. So the lost votes can no longer help to
// choose a value. Every value that may have been chosen was reported, or is stored here. The acceptor accepts these
// values in the new ballot, as any proposer may after phase 1. This restores its earlier acceptances.
//
// The ballot is kMaxRoundsLost rounds above everything that this node and the others have promised. It is assumed
// that no lost promise was for a higher one.

#include <algorithm>
#include <utility>

#include "consensus/paxos/core.h"

namespace quorate::paxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

constexpr std::uint64_t kMaxRoundsLost = 1ULL << 16;
/// The maximum number of cells, and of bytes, in one RecoveryResponse.
constexpr std::size_t kCellsPerResponse = 256;
constexpr std::size_t kBytesPerResponse = 256U << 10;

}  // namespace

// ---- the recovering node ----------------------------------------------------------------------------------

void PaxosCore::handle(const RolledBack& input) {
  if (input.is_withdrawn || is_uncertain() || !is_voter(config_.self)) {
    return;
  }
  uncertain_tail_ = true;
  begin_recovery(highest_round_);
  for (auto& [name, attempt] : attempts_) {
    begin_round(name, attempt);  // the last round has counted this replica's vote
  }
}

/// Starts a recovery with a ballot far above `round`, the highest round that any node is known to have promised.
void PaxosCore::begin_recovery(std::uint64_t round) {
  recovery_.emplace();
  recovery_->ballot = {.round = round + kMaxRoundsLost, .proposer = config_.self, .incarnation = config_.incarnation};
  trace(TracePoint::recovery_started, recovery_->ballot.round);
  query_voters(/*is_probe=*/false);
}

void PaxosCore::send_recovery_request(NodeId node, bool is_probe) {
  RecoveryProgress::NodeProgress& reported = recovery_->reported[node];
  if (reported.complete) {
    return;
  }
  if (!is_probe) {
    reported.probe = 0;
  } else if (reported.probe == 0) {
    reported.probe = ++last_probe_;
  }
  send(node, RecoveryRequest{recovery_->ballot, reported.after.view(), reported.probe});
}

void PaxosCore::on_recovery_timer() {
  if (!recovery_) {
    return;
  }
  if (recovery_->refused_for >= recovery_->ballot.round) {
    // Restart a refused recovery here, on the timer, rather than as soon as the refusal arrives. Otherwise two
    // recovering nodes would keep outbidding each other's ballots.
    begin_recovery(recovery_->refused_for);
    return;
  }
  query_voters(/*is_probe=*/true);
}

void PaxosCore::query_voters(bool is_probe) {
  for (const NodeId voter : voters()) {
    if (voter != config_.self) {
      send_recovery_request(voter, is_probe);
    }
  }
  output_.set_timer(TimerKind::heartbeat, config_.heartbeat_interval, 2 * config_.heartbeat_interval);
  check_recovery();
}

void PaxosCore::on_recovery_probed(NodeId from, std::uint64_t probe) {
  if (recovery_ && is_voter(from) && recovery_->reported[from].probe == probe) {
    send_recovery_request(from, /*is_probe=*/false);
  }
}

void PaxosCore::on_recovery_refused(NodeId from, const Refused& message) {
  if (!recovery_ || message.ballot != recovery_->ballot || !is_voter(from)) {
    return;
  }
  trace(TracePoint::recovery_refusal_heard, from.value(), message.promised.round);
  recovery_->refused_for = std::max(recovery_->refused_for, message.promised.round);
}

void PaxosCore::on(NodeId from, const RecoveryResponse& message) {
  if (!recovery_ || message.ballot != recovery_->ballot || !is_voter(from)) {
    return;
  }
  RecoveryProgress::NodeProgress& reported = recovery_->reported[from];
  const bool makes_no_progress = message.cells.empty() && !message.last;
  if (reported.complete || reported.after.view() != message.after || makes_no_progress) {
    return;  // ignore a duplicate or out-of-date response
  }
  trace(TracePoint::recovery_page, from.value(), message.cells.size());
  for (const ReportedCell& one : message.cells) {
    const auto cell = cells_.find(one.cell);
    if (cell != cells_.end() && cell->second.decided) {
      rewrite_after_damage(cell->first, cell->second);
      continue;
    }
    const Buffer name = Buffer::copy_of(one.cell);
    if (one.decided) {
      recovery_->found.erase(name);
      decide(name, Buffer::copy_of(one.value));
    } else if (RecoveryProgress::AcceptedValue& found = recovery_->found[name]; one.accepted > found.accepted) {
      found = {one.accepted, Buffer::copy_of(one.value)};
    }
  }
  if (!message.cells.empty()) {
    reported.after = Buffer::copy_of(message.cells.back().cell);
  }
  reported.complete = message.last;
  reported.conditional = message.conditional;
  send_recovery_request(from, /*is_probe=*/false);
  check_recovery();
}

void PaxosCore::check_recovery() {
  std::size_t sure = 0;
  std::size_t all = 0;
  for (const auto& [node, reported] : recovery_->reported) {
    all += reported.complete ? 1U : 0U;
    sure += reported.complete && !reported.conditional ? 1U : 0U;
  }
  // Responses from all voters suffice even if each may have lost its last write: at least one voter still has each
  // chosen value. That does not hold if this node has lost durable data.
  const bool is_unanimous = !is_damaged() && all + 1 == voters().size();
  if (sure >= needed(Phase::preparing) || is_unanimous) {
    write_recovered_state();
  }
}

void PaxosCore::write_recovered_state() {
  const RecoveryProgress recovery = std::move(*recovery_);
  recovery_.reset();
  floor_ = recovery.ballot;
  highest_round_ = std::max(highest_round_, floor_.round);
  output_.write_state(encode_floor(floor_));
  for (const auto& [name, found] : recovery.found) {
    Cell& cell = cell_of(name.view());
    if (!cell.decided && cell.accepted < found.accepted) {
      cell.promised = recovery.ballot;
      cell.accepted = recovery.ballot;
      cell.value = found.value;
      write(name, cell);
    }
    rewrite_after_damage(name, cell);
  }
  recovery_write_ = output_.issued();
  emit(CancelTimer{TimerKind::heartbeat});
  trace(TracePoint::state_recovered, recovery.ballot.round);
}

/// After a loss, the log ignores all damage before its record of that loss, even damage that happens later. So a cell
/// that has survived in that part must be written again (docs/internals/formats/log.md#damage).
void PaxosCore::rewrite_after_damage(const Buffer& name, Cell& cell) {
  if (is_damaged() && cell.written.is_none()) {
    write(name, cell);
  }
}

/// Ends recovery if the recovered state is durable. The replica may then vote again.
void PaxosCore::finish_recovery() {
  if (!recovery_write_.is_none() && recovery_write_ <= output_.durable()) {
    recovery_write_ = WriteSeq();
    uncertain_tail_ = false;
    loss_ = {};
  }
}

// ---- the responding nodes ---------------------------------------------------------------------------------

void PaxosCore::on(NodeId from, const RecoveryRequest& message) {
  if (message.probe != 0) {
    respond_to_probe(from, {}, message.probe);
    return;
  }
  if (message.ballot.proposer != from || !is_voter(config_.self)) {
    trace(TracePoint::unexpected_proposer, from.value(), message.ballot.round);
    return;
  }
  if (is_damaged()) {
    trace(TracePoint::recovery_ignored, from.value());
    return;
  }
  if (message.ballot != floor_ && message.ballot.round <= highest_round_) {
    trace(TracePoint::recovery_refused, from.value(), message.ballot.round);
    Ballot promised = floor_;
    promised.round = highest_round_;
    promised.proposer = std::max(promised.proposer, NodeId(1));
    send(from, Refused{{}, message.ballot, promised}, output_.issued());
    return;
  }
  if (message.ballot != floor_) {
    floor_ = message.ballot;
    highest_round_ = floor_.round;
    output_.write_state(encode_floor(floor_));
  }
  RecoveryResponse response{
      .ballot = message.ballot, .after = message.after, .conditional = uncertain_tail_, .last = true};
  std::size_t bytes = 0;
  for (auto at = cells_.upper_bound(message.after); at != cells_.end(); ++at) {
    const Cell& cell = at->second;
    if (!cell.decided && cell.accepted.is_none()) {
      continue;
    }
    if (response.cells.size() >= kCellsPerResponse || (bytes > 0 && bytes + cell.value.size() > kBytesPerResponse)) {
      response.last = false;
      break;
    }
    bytes += at->first.size() + cell.value.size();
    response.cells.push_back({at->first.view(), cell.accepted, cell.value.view(), cell.decided});
  }
  trace(uncertain_tail_ ? TracePoint::survey_served_conditionally : TracePoint::survey_served, from.value(),
        response.cells.size());
  send(from, response, output_.issued());
}

}  // namespace quorate::paxos
