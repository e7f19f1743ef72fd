// The core's interface: startup from the persisted state, inputs, effects.

#include "consensus/paxos/core.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/match.h"
#include "consensus/contract/received_message.h"

namespace quorate::paxos {

using namespace consensus;  // NOLINT(google-build-using-namespace): these files use the contract's names throughout

namespace {

/// False for messages with values, and for the probes and probe responses that must stay behind them.
bool is_urgent(const Message& message) {
  return std::visit(Match{[](const Prepare& one) { return one.probe == 0; },
                          [](const Promise& one) { return one.value.empty(); }, [](const Accepted&) { return true; },
                          [](const Refused&) { return true; }, [](const auto&) { return false; }},
                    message);
}

}  // namespace

PaxosCore::PaxosCore(const CoreConfig& config, PersistedState&& state)
    : config_(config),
      membership_(state.membership.voters.empty() ? config.initial_membership : state.membership),
      uncertain_tail_(state.uncertain_tail),
      loss_(state.loss) {
  QUORATE_ASSERT(config_.quorum_sizes.fit(voters().size()), "the quorums of the two phases share a voter (P-12)",
                 config_.quorum_sizes.phase_1, config_.quorum_sizes.phase_2, voters().size());
  codec::UnknownField unknown;
  const std::optional<Ballot> floor = decode_floor(state.state.view(), &unknown);
  QUORATE_ASSERT(!unknown.is_present(), "a later version wrote the persisted promise", unknown.text());
  QUORATE_ASSERT(floor.has_value(), "the persisted promise can be read", state.state.size());
  floor_ = *floor;
  highest_round_ = floor_.round;
  for (const auto& [name, blob] : state.cells) {
    const std::optional<AcceptorCell> read = decode_cell(blob, &unknown);
    QUORATE_ASSERT(!unknown.is_present(), "a later version wrote a persisted cell", name.size(), unknown.text());
    QUORATE_ASSERT(read.has_value() && !name.empty(), "a persisted cell can be read", name.size(), blob.size());
    highest_round_ = std::max({highest_round_, read->promised.round, read->accepted.round});
    cells_.try_emplace(name, Cell{*read, WriteSeq()});
    if (read->decided) {
      report(Chosen{name, read->value});
    }
  }
  if (is_uncertain() && is_voter(config_.self)) {
    begin_recovery(highest_round_);
  }
}

void PaxosCore::step(Instant /*now*/, const Input& input) {
  output_.begin_step();
  std::visit([this](const auto& one) { handle(one); }, input);
  end_step();
}

void PaxosCore::propose(std::span<const CellProposal> batch) {
  output_.begin_step();
  for (const CellProposal& proposal : batch) {
    begin(proposal);
  }
  end_step();
}

void PaxosCore::read(const CellRead& read) {
  output_.begin_step();
  begin(read);
  end_step();
}

void PaxosCore::end_step() {
  keep_timers();
  QUORATE_ASSERT(attempts_.size() <= kMaxOpenCells, "open cells are bounded", attempts_.size());
}

void PaxosCore::take_effects(std::vector<Effect>& out) { output_.take(out); }

void PaxosCore::take_outcomes(std::vector<CellOutcome>& out) {
  std::ranges::move(outcomes_, std::back_inserter(out));
  outcomes_.clear();
}

CoreStatus PaxosCore::status() const {
  return {.role = is_voter(config_.self) ? Role::follower : Role::learner,
          .term = Ballot{.round = highest_round_, .proposer = {}, .incarnation = {}}.term(),
          .leader = {},
          .last = {},
          .commit = {},
          .membership = membership_,
          .min_match = {},
          .uncertain_tail = uncertain_tail_,
          .loss = loss_};
}

std::unique_ptr<Core> PaxosCore::clone() const { return std::make_unique<PaxosCore>(*this); }

// ---- inputs ---------------------------------------------------------------------------------------------

void PaxosCore::handle(const TimerFired& input) {
  switch (input.kind) {
    case TimerKind::election: on_round_timeout(); break;
    case TimerKind::retry: on_back_off_timer(); break;
    case TimerKind::heartbeat: on_recovery_timer(); break;
    case TimerKind::notice: break;
  }
}

void PaxosCore::handle(const Receive& input) {
  const std::optional<Message> message = received_message<kTracePrefix, TracePoint>(input, config_, output_, &decode);
  if (!message) {
    return;
  }
  std::visit([&](const auto& one) { on(input.from, one); }, *message);
}

void PaxosCore::handle(const Reconfigure& input) {
  trace(TracePoint::membership_is_fixed);
  emit(Dropped{input.request_id, Dropped::Outcome::never, ReconfigureRefusal::fixed});
}

void PaxosCore::handle(const Persisted& input) {
  output_.confirm(input.write_seq);
  finish_recovery();
  count_own_votes();
}

void PaxosCore::handle(const PeerUp& input) {
  if (!is_voter(input.node)) {
    return;
  }
  if (recovery_) {
    send_recovery_request(input.node, /*is_probe=*/true);
  }
  for (auto& [name, attempt] : attempts_) {
    send_probe(input.node, name, attempt);
  }
}

// ---- effects --------------------------------------------------------------------------------------------

void PaxosCore::trace(TracePoint point, std::uint64_t a, std::uint64_t b) {
  emit(Trace{{.name = consensus::trace_name<kTracePrefix>(point), .a = a, .b = b}});
}

void PaxosCore::send(NodeId to, const Message& message, WriteSeq after) {
  if (is_urgent(message)) {
    output_.send_urgent(to, encode(message), after);
  } else {
    output_.send(to, encode(message), std::nullopt, after);
  }
}

void PaxosCore::send_to_voters(const Message& message) {
  const Buffer bytes = encode(message);
  for (const NodeId voter : voters()) {
    if (voter == config_.self) {
      continue;
    }
    if (is_urgent(message)) {
      output_.send_urgent(voter, bytes);
    } else {
      output_.send(voter, bytes);
    }
  }
}

/// Adds the cell to this step's Persist. If a step writes one cell several times, only the last write is kept.
void PaxosCore::write(const Buffer& name, Cell& cell) {
  Buffer blob = encode(cell);
  if (!cell.value.empty()) {
    cell.value = blob.slice(blob.size() - cell.value.size(), cell.value.size());
  }
  std::vector<PersistOp>& ops = output_.write();
  if (cell.written == output_.issued()) {
    std::erase_if(ops, [&](const PersistOp& op) {
      const auto* earlier = std::get_if<SetCell>(&op);
      return earlier != nullptr && earlier->key == name;
    });
  }
  ops.emplace_back(SetCell{name, std::move(blob)});
  cell.written = output_.issued();
  highest_round_ = std::max(highest_round_, cell.promised.round);
}

Cell& PaxosCore::cell_of(ByteView name) {
  const auto known = cells_.find(name);
  return known != cells_.end() ? known->second : cells_.try_emplace(Buffer::copy_of(name)).first->second;
}

// ---- accessors ------------------------------------------------------------------------------------------

bool PaxosCore::votes() const { return is_voter(config_.self) && !is_uncertain(); }

std::size_t PaxosCore::needed(Phase phase) const {
  const std::size_t count = voters().size();
  return phase == Phase::preparing ? config_.quorum_sizes.phase_1_of(count) : config_.quorum_sizes.phase_2_of(count);
}

}  // namespace quorate::paxos
