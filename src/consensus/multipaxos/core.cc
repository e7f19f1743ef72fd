// The core's interface: startup from the persisted state, inputs, effects.

#include "consensus/multipaxos/core.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/contract/received_message.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace): these files use the contract's names throughout

namespace {

/// After damage to the log, the replica raises its promised ballot this many rounds above every ballot left in the log.
/// We assume that no lost promise was higher.
constexpr std::uint64_t kMaxRoundsLost = 1ULL << 16;

LogIndex durable_decided_in(const PersistedState& state) {
  for (const auto& [key, blob] : state.cells) {
    if (key.view() == kDecidedCell) {
      codec::UnknownField unknown;
      const std::optional<LogIndex> decided = decode_decided(blob.view(), &unknown);
      QUORATE_ASSERT(!unknown.is_present(), "a later version wrote the persisted decided index", unknown.text());
      QUORATE_ASSERT(decided.has_value(), "the persisted decided index can be read", blob.size());
      return *decided;
    }
  }
  return {};
}

}  // namespace

MultiPaxosCore::MultiPaxosCore(const CoreConfig& config, PersistedState&& state)
    : LeaderBasedCore(config, state), log_(state.discarded), loss_(state.loss) {
  codec::UnknownField unknown;
  std::optional<AcceptorState> read = decode_acceptor_state(state.state.view(), &unknown);
  QUORATE_ASSERT(!unknown.is_present(), "a later version wrote the persisted promise", unknown.text());
  QUORATE_ASSERT(read.has_value(), "the persisted promise can be read", state.state.size());
  state_ = std::move(*read);
  Term highest = state.discarded.term;
  for (const PersistedState::Slot& slot : state.log) {
    log_.put(slot.id.index, slot.id.index, slot.id.term);
    highest = std::max(highest, slot.id.term);
    if (slot.kind == EntryKind::configuration) {
      std::optional<Configuration> change = decode_configuration(slot.payload.view());
      QUORATE_ASSERT(change.has_value(), "a persisted membership can be read", slot.id.index);
      changes_[slot.id.index] = {slot.id.term, std::move(*change)};
    }
  }
  for (const TermRuns::Run& vote : std::exchange(state_.votes, {})) {
    log_.vote(vote.first, vote.last, vote.term);
    highest = std::max(highest, vote.term);
  }
  log_.forget_votes(state.discarded.index);
  if (state.discarded.term > state_.promised && !is_uncertain()) {
    // The runtime adopted a snapshot before this start. Adopt the snapshot's ballot, as handle(SnapshotReceived) does.
    state_.promised = state.discarded.term;
    state_.proposer = NodeId();
    write_state();
  }
  QUORATE_ASSERT(highest <= state_.promised || is_uncertain(), "nothing was accepted above the promised ballot",
                 highest, state_.promised);
  const LogIndex applied = std::max(state.applied, state.discarded.index);
  const LogIndex end = log_.end_from(log_.discarded().index.next());
  durable_decided_ = is_uncertain() ? std::min(durable_decided_in(state), end) : durable_decided_in(state);
  written_decided_ = durable_decided_;
  const LogIndex decided = std::max(applied, durable_decided_);
  QUORATE_ASSERT(end >= decided, "decided slots are in the log or discarded", decided, log_.discarded().index,
                 log_.last());
  chosen_ = applied;
  commit_ = applied;
  adopt_changes(log_.discarded().index);
  if (decided > applied) {
    chosen_ = decided;
    advance_commit();
  }
  if (is_uncertain()) {
    const Ballot seen = Ballot::of(std::max(highest, state_.promised));
    state_ = {.promised = Ballot{seen.round + kMaxRoundsLost, 0}.term(), .proposer = {}, .votes = {}};
    // A damaged log stays unchanged until a leader repairs it, so that an operator can still restore its bytes. Until
    // then the replica promises nothing, and each start computes this ballot again.
    if (!is_damaged()) {
      write_state();
    }
  }
  QUORATE_ASSERT(voters().empty() || quorums_fit(membership()), "the quorums of the two phases share a voter (P-12)",
                 config_.quorum_sizes.phase_1, config_.quorum_sizes.phase_2, voters().size());
  if (!is_voter()) {
    role_ = Role::learner;
  } else if (is_sole_voter() && !is_damaged()) {
    prepare(false);
  } else {
    reset_election_timer(LeaderContact::none);
  }
}

void MultiPaxosCore::step(Instant /*now*/, const Input& input) {
  output_.begin_step();
  std::visit([this](const auto& one) { handle(one); }, input);
  QUORATE_ASSERT(commit_ <= chosen_, "only what is chosen is committed", commit_, chosen_);
  QUORATE_ASSERT(!leader_state_ || leader_state_->last >= chosen_, "a leader has everything that is chosen",
                 leader_state_->last, chosen_);
}

CoreStatus MultiPaxosCore::status() const {
  return {.role = role_,
          .term = state_.promised,
          .leader = leader_,
          .last = leader_state_ ? leader_state_->last : log_.last(),
          .commit = commit_,
          .membership = membership(),
          .is_changing_members = !changes_.empty(),
          .min_match = is_leader() ? std::max(min_match_, min_durable_decided()) : min_match_,
          .uncertain_tail = uncertain_tail_,
          .loss = loss_};
}

std::vector<MemberProgress> MultiPaxosCore::progress() const {
  std::vector<MemberProgress> result;
  if (leader_state_) {
    for (const Follower& follower : leader_state_->followers) {
      result.push_back({.node = follower.node(),
                        .match = follower.durable_match(),
                        .settled = follower.durable_decided,
                        .is_in_repair = follower.is_in_repair});
    }
  }
  return result;
}

std::unique_ptr<Core> MultiPaxosCore::clone() const { return std::make_unique<MultiPaxosCore>(*this); }

// ---- inputs ---------------------------------------------------------------------------------------------

void MultiPaxosCore::handle(const Receive& input) {
  has_room_ = input.has_room;
  const std::optional<Message> message = received_message<kTracePrefix, TracePoint>(input, config_, output_, &decode);
  if (!message || !admit(input.from, *message)) {
    return;
  }
  std::visit(
      [&](const auto& one) {
        using M = std::remove_cvref_t<decltype(one)>;
        if constexpr (std::is_same_v<M, Accept> || std::is_same_v<M, PromisedRun> || std::is_same_v<M, Learned>) {
          on(input.from, one, input.entries);
        } else {
          on(input.from, one);
        }
      },
      *message);
}

void MultiPaxosCore::handle(const Persisted& input) {
  output_.confirm(input.write_seq);
  const LogIndex noted_before = durable_decided_;
  while (!decided_writes_.empty() && decided_writes_.front().write_seq <= output_.durable()) {
    durable_decided_ = decided_writes_.front().decided;
    decided_writes_.pop_front();
  }
  if (durable_decided_ > noted_before && commit_ < chosen_) {
    advance_commit();
    if (!leader_.is_none() && !is_leader()) {
      send(leader_, DecideAck{.ballot = state_.promised, .durable_decided = durable_decided_});
    }
  }
  if (campaign_ && !campaign_->own_promise.is_none() && campaign_->own_promise <= output_.durable()) {
    campaign_->own_promise = WriteSeq();
    check_phase_1();
  }
  if (!leader_state_) {
    return;
  }
  bool is_new = false;
  while (!leader_state_->own_writes.empty() && leader_state_->own_writes.front().write_seq <= output_.durable()) {
    const OwnWrite& write = leader_state_->own_writes.front();
    leader_state_->own_accepted.set(write.first, write.last, Term(1));
    leader_state_->own_writes.pop_front();
    is_new = true;
  }
  if (is_new) {
    advance_chosen();
    send_notices(LogIndex());
  }
}

void MultiPaxosCore::handle(const SendDropped& input) {
  if (Follower* follower = leader_state_ ? find_follower(input.to) : nullptr; follower != nullptr) {
    trace(TracePoint::send_dropped, input.to.value(), input.first.value());
    follower->on_send_dropped(input.first, input.last);
    replicate_to(*follower);
  }
}

void MultiPaxosCore::handle(const PeerUp& input) {
  const bool is_new_incarnation = links_.on_up(input);
  if (Follower* follower = leader_state_ ? find_follower(input.node) : nullptr; follower != nullptr) {
    if (is_new_incarnation) {
      trace(TracePoint::follower_restarted, input.node.value());
      follower->on_restarted(chosen_);
    } else if (follower->has_in_flight()) {
      follower->on_interrupted();
      send_probe(*follower);
    }
    follower->resume();
    replicate_to(*follower);
    send_heartbeats(true);  // announces the leader and the decided index to the node
  }
  if (is_preparing()) {
    if (PromiseProgress* acceptor = find_acceptor(input.node); acceptor != nullptr) {
      acceptor->stall.on_interrupted();
    }
    probe_acceptors();
  }
  shorten_timeout_when_connected();
}

// ---- messages -------------------------------------------------------------------------------------------

bool MultiPaxosCore::admit(NodeId from, const Message& message) {
  const Term ballot = std::visit([](const auto& one) { return one.ballot; }, message);
  if (Ballot::of(ballot).round >= Ballot::kMaxRound) {
    trace(TracePoint::malformed_message, from.value());
    return false;
  }
  if (std::holds_alternative<PreVoteRequest>(message) || std::holds_alternative<Prepare>(message)) {
    if (Ballot::of(ballot).member != number_of(from)) {
      trace(TracePoint::unexpected_proposer, from.value(), Ballot::of(ballot).round);
      return false;
    }
    // Do not adopt a higher ballot here, because a mere request must not depose a live leader. The handlers of these
    // two messages check the ballot themselves.
    return true;
  }
  const bool is_from_leader = std::holds_alternative<Accept>(message) || std::holds_alternative<Decide>(message) ||
                              std::holds_alternative<Heartbeat>(message) ||
                              std::holds_alternative<CampaignNow>(message);
  if (is_from_leader) {
    return admit_from_leader(from, message);
  }
  if (ballot > state_.promised) {
    adopt_ballot(ballot, NodeId(), RoleCause::higher_message);
    return true;
  }
  const bool is_of_this_ballot_only =
      std::holds_alternative<Promise>(message) || std::holds_alternative<PromisedRun>(message) ||
      std::holds_alternative<HeartbeatResponse>(message) || std::holds_alternative<DecideAck>(message) ||
      std::holds_alternative<Accepted>(message);
  if (is_of_this_ballot_only && ballot != state_.promised) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(ballot).round);
    return false;
  }
  return true;
}

/// Checks the ballot of a leader's message, and returns whether to process the message. An outdated Accept or Heartbeat
/// gets a refusal that names the promised ballot: the sender may still be the only leader, and this node cannot follow
/// it until it learns of that ballot.
bool MultiPaxosCore::admit_from_leader(NodeId from, const Message& message) {
  const Term ballot = std::visit([](const auto& one) { return one.ballot; }, message);
  if (Ballot::of(ballot).member != number_of(from)) {
    trace(TracePoint::unexpected_proposer, from.value(), Ballot::of(ballot).round);
    return false;
  }
  if (ballot > state_.promised) {
    adopt_ballot(ballot, from, RoleCause::higher_message);
    return true;
  }
  if (ballot == state_.promised) {
    return true;
  }
  if (std::holds_alternative<Accept>(message) || std::holds_alternative<Heartbeat>(message)) {
    trace(TracePoint::accept_refused, from.value(), Ballot::of(ballot).round);
    send(from, Refused{.ballot = state_.promised, .requested = ballot});
  } else {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(ballot).round);
  }
  return false;
}

/// Requests the values that have not arrived. The new request has no probe yet, so the responses to repeats of the old
/// probe have no effect.
void MultiPaxosCore::on(NodeId from, const ProbeResponse& message) {
  if (message.probe == 0) {
    return;
  }
  if (learning_ && learning_->from == from && learning_->probe == message.probe) {
    continue_learning();
  }
  PromiseProgress* acceptor = is_preparing() ? find_acceptor(from) : nullptr;
  if (acceptor != nullptr && acceptor->probe == message.probe && !is_complete(*acceptor)) {
    trace(TracePoint::promise_requested_again, from.value(), first_unreported(*acceptor).value());
    acceptor->stall.on_interrupted();
    acceptor->probe = 0;
    request_promise(*acceptor);
  }
}

// ---- effects --------------------------------------------------------------------------------------------

void MultiPaxosCore::write_state() {
  log_.forget_votes(durable_decided_);
  state_.votes = log_.votes().runs();
  output_.write_state(encode(state_));
  state_.votes.clear();
}

/// Persists the decided index. A leader that is removing itself from the voters stops short of that change until the
/// other voters have recorded it as decided, because until then the leader must still be a voter after a restart.
void MultiPaxosCore::write_decided() {
  const LogIndex decided =
      leader_state_ && leader_state_->change && !target_membership().is_voter(config_.self) ? commit_ : chosen_;
  if (written_decided_ >= decided) {
    return;
  }
  trace(TracePoint::decided_persisted, decided.value());
  written_decided_ = decided;
  output_.write().emplace_back(SetCell{Buffer::copy_of(kDecidedCell), encode_decided(decided)});
  decided_writes_.push_back({output_.issued(), decided});
}

void MultiPaxosCore::send(NodeId to, const Message& message, WriteSeq after) {
  output_.send_urgent(to, encode(message), after);
  if (std::holds_alternative<HeartbeatResponse>(message) || std::holds_alternative<ReadRequest>(message) ||
      std::holds_alternative<LearnRequest>(message)) {
    hurry_to_leader(to, after);
  }
}

void MultiPaxosCore::respond_to_probe(NodeId to, std::uint64_t probe) {
  output_.send(to, encode(ProbeResponse{.ballot = state_.promised, .probe = probe}));
}

// ---- accessors ------------------------------------------------------------------------------------------

std::size_t MultiPaxosCore::needed(Phase phase, std::size_t voters) const {
  return phase == Phase::one ? config_.quorum_sizes.phase_1_of(voters) : config_.quorum_sizes.phase_2_of(voters);
}

}  // namespace quorate::multipaxos
