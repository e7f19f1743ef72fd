// How an acceptor that lost its state recovers (P-06; "Paxos Made Live", section 5.1).
//
// The acceptor may have promised and accepted anything in any cell, and others may rely on that. So it does not vote.
// Instead it runs a survey: phase 1 of one ballot for all cells at once. The others promise that ballot in every cell,
// and report what they have accepted.
//
// After enough answers, every quorum has a voter that refuses lower ballots. So the lost votes cannot help to choose a
// value any more. Every value that may have been chosen was reported, or is stored here. The acceptor accepts these
// values in the new ballot, as any proposer may after phase 1. This restores its earlier acceptances.
//
// The ballot is kRoundsLostAtMost rounds above everything that this node and the others have promised. It is assumed
// that no lost promise was for a higher one.

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"
#include "consensus/paxos/core.h"

namespace quorate::paxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

constexpr std::uint64_t kRoundsLostAtMost = 1ULL << 16;
/// Limits for one answer.
constexpr std::size_t kCellsPerAnswer = 256;
constexpr std::size_t kBytesPerAnswer = 256U << 10;

}  // namespace

// ---- the asking node --------------------------------------------------------------------------------------

/// `round` is the highest round that any node is known to have promised.
void PaxosCore::begin_survey(std::uint64_t round) {
  survey_.emplace();
  survey_->ballot = {.round = round + kRoundsLostAtMost, .proposer = config_.self, .incarnation = config_.incarnation};
  trace(TracePoint::survey_started, survey_->ballot.round);
  repeat_survey();
}

void PaxosCore::ask_survey(NodeId node, const SurveyUnderWay::Told& told) {
  if (!told.complete) {
    send(node, Survey{survey_->ballot, told.after.view()});
  }
}

void PaxosCore::repeat_survey() {
  if (!survey_) {
    return;
  }
  if (survey_->refused_for >= survey_->ballot.round) {
    // A refused survey restarts only here, after a delay. Otherwise two recovering nodes would keep raising the ballot.
    begin_survey(survey_->refused_for);
    return;
  }
  for (const NodeId voter : voters()) {
    if (voter != config_.self) {
      ask_survey(voter, survey_->told[voter]);
    }
  }
  output_.set_timer(TimerKind::heartbeat, config_.heartbeat_interval, 2 * config_.heartbeat_interval);
  check_survey();
}

void PaxosCore::on_survey_refused(NodeId from, const Refused& message) {
  if (!survey_ || message.ballot != survey_->ballot || !is_voter(from)) {
    return;
  }
  trace(TracePoint::survey_refusal_heard, from.value(), message.promised.round);
  survey_->refused_for = std::max(survey_->refused_for, message.promised.round);
}

void PaxosCore::on(NodeId from, const SurveyAnswer& message) {
  if (!survey_ || message.ballot != survey_->ballot || !is_voter(from)) {
    return;
  }
  SurveyUnderWay::Told& told = survey_->told[from];
  if (told.complete || told.after.view() != message.after || (message.cells.empty() && !message.last)) {
    return;  // duplicate
  }
  trace(TracePoint::survey_page, from.value(), message.cells.size());
  for (const ToldCell& one : message.cells) {
    const auto cell = cells_.find(one.cell);
    if (cell != cells_.end() && cell->second.decided) {
      continue;
    }
    const Buffer name = Buffer::copy_of(one.cell);
    if (one.decided) {
      survey_->found.erase(name);
      decide(name, Buffer::copy_of(one.value));
    } else if (SurveyUnderWay::Found& found = survey_->found[name]; one.accepted > found.accepted) {
      found = {one.accepted, Buffer::copy_of(one.value)};
    }
  }
  if (!message.cells.empty()) {
    told.after = Buffer::copy_of(message.cells.back().cell);
  }
  told.complete = message.last;
  told.conditional = message.conditional;
  ask_survey(from, told);
  check_survey();
}

void PaxosCore::check_survey() {
  std::size_t sure = 0;
  std::size_t all = 0;
  for (const auto& [node, told] : survey_->told) {
    all += told.complete ? 1U : 0U;
    sure += told.complete && !told.conditional ? 1U : 0U;
  }
  // Even if every node has an uncertain tail, the answers of all voters are enough: one of them has the chosen value.
  // This does not apply if this node is damaged.
  const bool is_unanimous = !is_damaged() && all + 1 == voters().size();
  if (sure >= needed(Phase::preparing) || is_unanimous || QUORATE_INJECTED_BUG(memory_regained_unasked)) {
    regain_memory();
  }
}

void PaxosCore::regain_memory() {
  const SurveyUnderWay survey = std::move(*survey_);
  survey_.reset();
  floor_ = survey.ballot;
  highest_round_ = std::max(highest_round_, floor_.round);
  output_.write_state(encode_floor(floor_));
  for (const auto& [name, found] : survey.found) {
    Cell& cell = cell_of(name.view());
    if (!cell.decided && cell.accepted < found.accepted) {
      cell.promised = survey.ballot;
      cell.accepted = survey.ballot;
      cell.value = found.value;
      write(name, cell);
    }
  }
  regained_ = output_.issued();
  emit(CancelTimer{TimerKind::heartbeat});
  trace(TracePoint::memory_regained, survey.ballot.round);
}

/// The replica votes again once the survey's result is durable.
void PaxosCore::trust_memory() {
  if (!regained_.is_none() && regained_ <= output_.durable()) {
    regained_ = WriteSeq();
    uncertain_tail_ = false;
    loss_ = {};
  }
}

// ---- the answering nodes ----------------------------------------------------------------------------------

void PaxosCore::on(NodeId from, const Survey& message) {
  if (message.ballot.proposer != from || !is_voter(config_.self)) {
    trace(TracePoint::unexpected_proposer, from.value(), message.ballot.round);
    return;
  }
  if (is_damaged()) {
    trace(TracePoint::survey_ignored, from.value());
    return;
  }
  if (message.ballot != floor_ && message.ballot.round <= highest_round_) {
    trace(TracePoint::survey_refused, from.value(), message.ballot.round);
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
  SurveyAnswer answer{.ballot = message.ballot, .after = message.after, .conditional = uncertain_tail_, .last = true};
  std::size_t bytes = 0;
  for (auto at = cells_.upper_bound(message.after); at != cells_.end(); ++at) {
    const Cell& cell = at->second;
    if (!cell.decided && cell.accepted.is_none()) {
      continue;
    }
    if (answer.cells.size() >= kCellsPerAnswer || (bytes > 0 && bytes + cell.value.size() > kBytesPerAnswer)) {
      answer.last = false;
      break;
    }
    bytes += at->first.size() + cell.value.size();
    answer.cells.push_back({at->first.view(), cell.accepted, cell.value.view(), cell.decided});
  }
  trace(uncertain_tail_ ? TracePoint::survey_answered_conditionally : TracePoint::survey_answered, from.value(),
        answer.cells.size());
  send(from, answer, output_.issued());
}

}  // namespace quorate::paxos
