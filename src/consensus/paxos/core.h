#pragma once
// One replica of one group of cells. It is an acceptor, a learner, and a proposer for its clients.
//
// Invariants: 1. a promise or an acceptance is durable before a message reveals it (P-01, I-42).
//             2. nothing is accepted below the promised ballot (P-05). A decided cell never changes.
//             3. a proposer proposes the value that phase 1 found accepted in the highest ballot, and its client's
//                value only if phase 1 found none (P-03). There is one value per cell and ballot.
//             4. an acceptor that lost its state does not vote until it has recovered (P-06).
//             5. at most one Persist per step, for all cells of the step.
//             6. at most kMaxOpenCells attempts, each with one value.
// Lamport, "Paxos Made Simple", section 2. Runs on its group's loop. Files: core.cc (inputs and effects), proposer.cc,
// acceptor.cc, learner.cc, recovery.cc.

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/fifo.h"
#include "consensus/contract/cells.h"
#include "consensus/contract/step_output.h"
#include "consensus/paxos/state.h"
#include "consensus/paxos/trace_points.h"
#include "consensus/paxos/wire.h"

namespace quorate::paxos {

inline constexpr std::size_t kMaxOpenCells = 16384;
/// Maximum number of reads that wait for one cell.
inline constexpr std::size_t kMaxWaitingReads = 4096;

class PaxosCore final : public consensus::CellCore {
 public:
  PaxosCore(const consensus::CoreConfig& config, consensus::PersistedState&& state);

  void step(Instant now, const consensus::Input& input) override;
  void take_effects(std::vector<consensus::Effect>& out) override;
  void propose(std::span<const consensus::CellProposal> batch) override;
  void read(const consensus::CellRead& read) override;
  void take_outcomes(std::vector<consensus::CellOutcome>& out) override;
  [[nodiscard]] consensus::CoreStatus status() const override;
  [[nodiscard]] std::unique_ptr<consensus::Core> clone() const override;
  void hash_into(Hasher& hasher) const override;

 private:
  using Phase = Attempt::Phase;

  // ---- core.cc: inputs
  void handle(const consensus::TimerFired& input);
  void handle(const consensus::Receive& input);
  void handle(const consensus::Reconfigure& input);
  void handle(const consensus::Persisted& input);
  void handle(const consensus::PeerUp& input);
  void handle(const consensus::RolledBack& input);
  /// Ignores all other inputs: they are about logs, snapshots and leaders.
  template <class Other>
  void handle(const Other& /*input*/) {}
  void end_step();

  // ---- core.cc: effects
  void emit(consensus::Effect effect) { output_.emit(std::move(effect)); }
  void report(consensus::CellOutcome outcome) { outcomes_.push_back(std::move(outcome)); }
  void trace(TracePoint point, std::uint64_t a = 0, std::uint64_t b = 0);
  void send(NodeId to, const Message& message, WriteSeq after = {});
  /// Responds to a probe, after all earlier responses.
  void respond_to_probe(NodeId to, ByteView name, std::uint64_t probe) {
    send(to, ProbeResponse{name, probe}, output_.issued());
  }
  void send_to_voters(const Message& message);
  void write(const Buffer& name, Cell& cell);
  [[nodiscard]] Cell& cell_of(ByteView name);

  // ---- proposer.cc
  void begin(const consensus::CellProposal& proposal);
  void begin_round(const Buffer& name, Attempt& attempt);
  void probe_voters(const Buffer& name, Attempt& attempt);
  void check_phase_1(const Buffer& name, Attempt& attempt);
  void begin_phase_2(const Buffer& name, Attempt& attempt);
  void check_phase_2(const Buffer& name, Attempt& attempt);
  void count(NodeId from, Buffer name, Attempt& attempt, bool granted);
  void count_own_votes();
  void on_round_timeout();
  void on_back_off_timer();
  void keep_timers();
  void back_off();
  void send_probe(NodeId voter, const Buffer& name, Attempt& attempt);
  void resend_request(NodeId voter, const Buffer& name, Attempt& attempt);
  [[nodiscard]] quorum::Outcome outcome_of(const Attempt& attempt) const;
  void on(NodeId from, const Promise& message);
  void on(NodeId from, const Accepted& message);
  void on(NodeId from, const Refused& message);
  void on(NodeId from, const ProbeResponse& message);

  // ---- acceptor.cc
  [[nodiscard]] Ballot promised(const Cell& cell) const { return std::max(cell.promised, floor_); }
  /// False if this replica must not vote, or if the cell is decided and the decision was sent instead.
  [[nodiscard]] bool may_vote(NodeId from, ByteView name, const Ballot& ballot);
  void refuse(NodeId to, ByteView name, const Ballot& ballot, const Cell& cell);
  void promise_own(const Buffer& name, Attempt& attempt);
  void accept_own(const Buffer& name, Attempt& attempt);
  void on(NodeId from, const Prepare& message);
  void on(NodeId from, const Accept& message);

  // ---- learner.cc
  void begin(const consensus::CellRead& read);
  void decide(const Buffer& name, const Buffer& value);
  void finish(const Buffer& name);
  void serve(std::vector<RequestId>& reads);
  void on(NodeId from, const Decided& message);

  // ---- recovery.cc
  void begin_recovery(std::uint64_t round);
  void send_recovery_request(NodeId node, bool is_probe);
  void on_recovery_timer();
  void query_voters(bool is_probe);
  void check_recovery();
  void write_recovered_state();
  void rewrite_after_damage(const Buffer& name, Cell& cell);
  void finish_recovery();
  void on(NodeId from, const RecoveryRequest& message);
  void on(NodeId from, const RecoveryResponse& message);
  void on_recovery_probed(NodeId from, std::uint64_t probe);
  void on_recovery_refused(NodeId from, const Refused& message);

  // ---- accessors
  [[nodiscard]] bool is_voter(NodeId node) const { return membership_.is_voter(node); }
  [[nodiscard]] std::span<const NodeId> voters() const { return membership_.voters; }
  [[nodiscard]] bool is_damaged() const { return loss_.kind != consensus::Loss::Kind::none; }
  [[nodiscard]] bool is_uncertain() const { return uncertain_tail_ || is_damaged(); }
  /// True if this replica may vote: it is a voter, and is not recovering from lost state.
  [[nodiscard]] bool votes() const;
  /// The number of votes that form a quorum in `phase`.
  [[nodiscard]] std::size_t needed(Phase phase) const;

  // ---- configuration
  consensus::CoreConfig config_;
  consensus::Membership membership_;  ///< never changes

  // ---- durable state; the latest writes may still be in flight
  Ballot floor_;  ///< the ballot that is promised for every cell
  ByCell<Cell> cells_;

  // ---- volatile
  std::uint64_t highest_round_ = 0;  ///< the highest round promised here
  std::uint64_t last_probe_ = 0;     ///< numbers the probes
  ByCell<Attempt> attempts_;
  Fifo<OwnVote> own_votes_;
  bool awaits_responses_ = false;  ///< the timer for missing responses is armed
  bool is_backing_off_ = false;    ///< the back-off timer is armed, after a round was lost to another proposer
  unsigned duels_lost_ = 0;        ///< consecutive rounds lost to other proposers; widens the back-off
  bool uncertain_tail_ = false;
  consensus::Loss loss_;
  std::optional<RecoveryProgress> recovery_;
  WriteSeq recovery_write_;  ///< the pending write of the recovered state; none once it is durable

  // ---- this step's effects and outcomes
  consensus::StepOutput output_;
  std::vector<consensus::CellOutcome> outcomes_;
};

}  // namespace quorate::paxos
