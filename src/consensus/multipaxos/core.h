#pragma once
// One replica of one Multi-Paxos group. It is an acceptor and a learner, and one replica is also the leader (the
// distinguished proposer).
//
// Invariants: 1. a promise is durable before a message reveals it: every Send waits for it (StepOutput) (P-01).
//             2. nothing is accepted below the promised ballot. An acceptance is sent only when it is durable.
//             3. for each slot a proposer proposes the value that phase 1 found accepted in the highest ballot. It
//                proposes a new value only where phase 1 found none (P-03). There is one value per slot and ballot.
//             4. slots are chosen in any order. All slots up to `chosen_` are known to be chosen. `commit_` follows
//                `chosen_`, but stops before a membership change until enough voters have durably recorded it as
//                decided. Neither index decreases.
//             5. nothing is proposed after a membership change until that change is committed (P-07).
//             6. at most one Persist per step.
// Lamport, "Paxos Made Simple"; Chandra and others, "Paxos Made Live". Runs on its group's loop. Files: core.cc (inputs
// and effects), election.cc, proposer.cc (phase 1), acceptor.cc, leader.cc (phase 2), learner.cc, reads.cc,
// membership.cc, snapshot.cc, leadership_transfer.cc.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/fifo.h"
#include "consensus/leadership/leader_based_core.h"
#include "consensus/multipaxos/acceptor_state.h"
#include "consensus/multipaxos/ballot.h"
#include "consensus/multipaxos/role_transitions.h"
#include "consensus/multipaxos/slot_log.h"
#include "consensus/multipaxos/state.h"
#include "consensus/multipaxos/trace_points.h"
#include "consensus/multipaxos/wire.h"
#include "consensus/quorum/quorum.h"

namespace quorate::multipaxos {

class MultiPaxosCore final : public consensus::LeaderBasedCore<MultiPaxosCore, TracePoint, Leadership> {
 public:
  MultiPaxosCore(const consensus::CoreConfig& config, consensus::PersistedState&& state);

  void step(Instant now, const consensus::Input& input) override;
  [[nodiscard]] consensus::CoreStatus status() const override;
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override;
  [[nodiscard]] std::vector<consensus::AcceptedRun> uncommitted_slots() const override;
  [[nodiscard]] std::unique_ptr<consensus::Core> clone() const override;
  void hash_into(Hasher& hasher) const override;

 private:
  friend LeaderBasedCore;
  using Cause = RoleCause;
  using Entries = std::span<const consensus::Entry>;
  using LeaderContact = consensus::LeaderContact;
  static constexpr const std::string_view& kPrefix = kTracePrefix;
  static constexpr TracePoint kReadWaitsForCommitInTerm = TracePoint::read_waits_for_own;
  enum class Phase : std::uint8_t { one, two };

  // ---- core.cc: inputs
  using LeaderBasedCore::handle;
  void handle(const consensus::Receive& input);
  void handle(const consensus::Propose& input);
  void handle(const consensus::Reconfigure& input);
  void handle(const consensus::TransferLeadership& input);
  void handle(const consensus::Persisted& input);
  void handle(const consensus::SnapshotOffered& input);
  void handle(const consensus::SnapshotReceived& input);
  void handle(const consensus::SnapshotSent& input);
  void handle(const consensus::SendDropped& input);
  void handle(const consensus::PeerUp& input);
  void handle(const consensus::RolledBack& input);

  // ---- core.cc: messages. admit returns false if the message is stale or its sender must not send it.
  [[nodiscard]] bool admit(NodeId from, const Message& message);
  [[nodiscard]] bool admit_from_leader(NodeId from, const Message& message);
  void on(NodeId from, const ProbeResponse& message);

  // ---- core.cc: effects
  void write_state();
  /// Persists the decided index, if it has advanced since it was last written.
  void write_decided();
  /// Sends `message` once the write `after` and this node's promised ballot are durable. It is urgent: only values and
  /// probes are not.
  void send(NodeId to, const Message& message, WriteSeq after = {});
  /// Responds to a probe, after all values that were sent to `to`.
  void respond_to_probe(NodeId to, std::uint64_t probe);

  // ---- election.cc
  void campaign();
  void become_follower(NodeId leader, RoleCause cause);
  void adopt_ballot(Term ballot, NodeId leader, RoleCause cause);
  void change_role(consensus::Role role, NodeId leader, RoleCause cause);
  void check_pre_vote();
  [[nodiscard]] bool may_campaign() const { return is_voter(); }
  /// True if the voters for which `is_there(node)` holds are enough for phase 1.
  template <class Condition>
  [[nodiscard]] bool can_elect(const Condition& is_there) const {
    return static_cast<std::size_t>(std::ranges::count_if(voters(), is_there)) >= needed(Phase::one, voters().size());
  }
  void on(NodeId from, const PreVoteRequest& message);
  void on(NodeId from, const PreVoteResponse& message);

  // ---- proposer.cc
  void prepare(bool by_transfer);
  void begin_phase_1();
  void request_promise(const PromiseProgress& acceptor);
  void probe_acceptors();
  [[nodiscard]] PromiseProgress& acceptor_of(NodeId node);
  [[nodiscard]] PromiseProgress* find_acceptor(NodeId node);
  [[nodiscard]] LogIndex first_unreported(const PromiseProgress& acceptor) const;
  [[nodiscard]] bool is_complete(const PromiseProgress& acceptor) const;
  [[nodiscard]] bool has_promised(NodeId node, bool unconditionally) const;
  void check_phase_1();
  [[nodiscard]] bool learn_from_acceptors();
  void become_leader();
  void propose_recovered_values();
  void on_retry_timer();
  [[nodiscard]] bool is_preparing() const { return campaign_ && role_ == consensus::Role::candidate; }
  void on(NodeId from, const Promise& message);
  void on(NodeId from, const PromisedRun& message, Entries entries);
  void on(NodeId from, const Refused& message);

  // ---- acceptor.cc
  /// Accepts `from` as the leader of the promised ballot. Returns false if that ballot belongs to another node.
  [[nodiscard]] bool follow(NodeId from);
  void on(NodeId from, const Prepare& message);
  void promise(NodeId to, LogIndex first, std::uint64_t probe = 0);
  void on(NodeId from, const Accept& message, Entries entries);
  [[nodiscard]] bool are_valid_entries(LogIndex first, Entries entries, Term highest) const;
  /// Accepts the entries, skipping duplicates. Returns false if a slot already has another value from the same ballot.
  [[nodiscard]] bool accept(Entries entries, Term term);
  void put(const consensus::Entry& entry);
  void record_change(const consensus::Entry& entry);
  void settle_tail(LogIndex own_from);

  // ---- leader.cc
  void append(std::span<const consensus::Proposal> batch);
  void append_waiting();
  [[nodiscard]] std::size_t available_slots() const;
  void finish_own_write(LogIndex first, LogIndex last, std::span<const consensus::Proposal> commands = {});
  void replicate_to(Follower& follower);
  void send_probe(Follower& follower);
  [[nodiscard]] const Buffer& encoded_accept(Term term, LogIndex decided);
  void advance_chosen();
  [[nodiscard]] LogIndex chosen_until(LogIndex slot, std::span<const NodeId> voters) const;
  void trace_out_of_order(LogIndex first);
  [[nodiscard]] LogIndex decided_for(const Follower& follower) const;
  void send_notices(LogIndex due);
  void start_heartbeats();
  void on_heartbeat_timer();
  [[nodiscard]] Heartbeat heartbeat_for(const Follower& follower, bool regular) const;
  void send_heartbeats(bool regular);
  [[nodiscard]] LogIndex min_durable_decided() const;
  void on(NodeId from, const Accepted& message);
  void on(NodeId from, const HeartbeatResponse& message);
  void on(NodeId from, const DecideAck& message);

  // ---- learner.cc
  void on(NodeId from, const Decide& message);
  void on(NodeId from, const Heartbeat& message);
  void respond_to_heartbeat(NodeId from, std::uint64_t round, bool regular, WriteSeq after = {});
  void learn_watermark(LogIndex decided);
  void advance_commit();
  void set_commit(LogIndex index);
  void request_decided(NodeId node, LogIndex target);
  void send_learn_request();
  void continue_learning();
  /// Runs at regular intervals. Asks for decided slots that are missing here, and probes an unanswered request.
  void on_learn_tick();
  void write_decided_if_idle();
  [[nodiscard]] LogIndex decided_reported_to(NodeId node) const;
  void on(NodeId from, const LearnRequest& message);
  void on(NodeId from, const Learned& message, Entries entries);
  void on(NodeId from, const Confirmed& message);

  // ---- reads.cc
  void confirm_round();
  void request_read_index(std::uint64_t number);
  void respond_to_read(const consensus::ReadQueue::Read& read, bool served);
  void on(NodeId from, const ReadRequest& message) { handle_read_request(from, message); }
  void on(NodeId from, const ReadResponse& message) { handle_read_response(from, message); }
  [[nodiscard]] bool has_committed_in_term() const;
  /// The index that a linearizable read must wait for.
  [[nodiscard]] LogIndex read_index() const { return chosen_; }

  // ---- membership.cc
  [[nodiscard]] consensus::ReconfigureRefusal why_not_reconfigure(const consensus::Membership& target) const;
  [[nodiscard]] bool quorums_fit(const consensus::Membership& membership) const;
  [[nodiscard]] bool are_numbers_distinct(const consensus::Membership& target) const;
  [[nodiscard]] bool is_ready_to_vote(NodeId node) const;
  [[nodiscard]] bool may_commit_change(LogIndex slot) const;
  void adopt_changes(LogIndex before);
  void apply_membership();
  void update_followers();
  void forget_removed_members();
  /// The target of the leader's pending membership change, or the current membership if there is none.
  [[nodiscard]] const consensus::Membership& target_membership() const;

  // ---- snapshot.cc
  void send_snapshot(NodeId to, LogIndex requested);

  // ---- leadership_transfer.cc
  void begin_transfer(NodeId to);
  /// True if the voters that are not known to be disconnected form a phase 1 quorum, so one of them can be elected.
  [[nodiscard]] bool can_transfer_leadership() const;
  [[nodiscard]] static bool counts(const Follower& /*follower*/) { return true; }
  /// A leader that is no longer a voter steps down once its leadership transfer has succeeded or failed.
  void step_down_if_removed();
  void try_transfer();
  void on(NodeId from, const CampaignNow& message);

  // ---- accessors
  [[nodiscard]] std::span<const NodeId> voters() const { return membership().voters; }
  [[nodiscard]] bool is_sole_voter() const { return is_voter() && voters().size() == 1; }
  /// True if this replica may have lost promises and acceptances to disk damage, and is not repaired yet (P-06).
  [[nodiscard]] bool is_damaged() const { return loss_.kind != consensus::Loss::Kind::none; }
  [[nodiscard]] bool is_uncertain() const { return uncertain_tail_ || is_damaged(); }
  void trust_own_log() {
    uncertain_tail_ = false;
    loss_ = {};
  }
  /// The quorum size of `phase` in a group with this number of voters.
  [[nodiscard]] std::size_t needed(Phase phase, std::size_t voters) const;
  [[nodiscard]] std::uint64_t round() const { return Ballot::of(state_.promised).round; }

  // ---- durable state; the latest writes may still be in flight (see output_ and log_write_seq_)
  AcceptorState state_;                        ///< `state_.votes` stays empty; the votes are kept in log_
  SlotLog log_;                                ///< the slots that this replica has accepted
  std::map<LogIndex, PendingChange> changes_;  ///< accepted membership changes after commit_
  LogIndex durable_decided_;                   ///< the decided index that this replica has persisted
  LogIndex written_decided_;
  Fifo<DecidedWrite> decided_writes_;

  // ---- volatile
  LogIndex chosen_;
  LogIndex watermark_;    ///< the decided index, as reported by the leader whose ballot this replica has promised
  LogIndex idle_at_;      ///< the value of chosen_ at the last regular heartbeat; detects an idle group
  consensus::Loss loss_;  ///< data lost to disk damage (from PersistedState::loss)
  std::optional<Learning> learning_;
  std::uint64_t last_probe_ = 0;      ///< numbers the probes of Prepare and LearnRequest
  std::vector<NodeId> snapshots_to_;  ///< the nodes to which a snapshot is being sent
  std::optional<Campaign> campaign_;
};

}  // namespace quorate::multipaxos
