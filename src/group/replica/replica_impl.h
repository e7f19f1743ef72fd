#pragma once
// The runtime of a replica with a log.
//
// Invariants: those of core_driver.h and replica.h, and
// 1. Order within a loop iteration: core steps, messages to the links, frame to the log, apply, replies. The links and
//    the log write at the end of the iteration, the engine later.
// The leader sends entries before its own disk has them, so that its disk and the followers' disks work at the same
// time (thesis 10.2.1).
// Owned by the host, on the node's loop.

#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "consensus/contract/core.h"
#include "env/timer.h"
#include "group/engine_writer.h"
#include "group/group_events.h"
#include "group/host_context.h"
#include "group/lineage/lineage_exchange.h"
#include "group/message.h"
#include "group/replica/applier.h"
#include "group/replica/core_driver.h"
#include "group/replica/durable_watermark.h"
#include "group/replica/log_reader.h"
#include "group/replica/outbox.h"
#include "group/replica/proposal_queue.h"
#include "group/replica/put_latency_stages.h"
#include "group/replica/reader_tracker.h"
#include "group/replica/record_pins.h"
#include "group/replica/replica.h"
#include "group/replica/replica_limits.h"
#include "group/replica/retained_log.h"
#include "group/replica/snapshot_source.h"
#include "group/replica/transfer_urgency.h"
#include "group/replica/waiting_reads.h"
#include "group/replica/write_throttle.h"
#include "group/snapshot/receiver.h"
#include "group/snapshot/sender.h"
#include "group/state_machine/file_state_machine.h"
#include "group/state_machine/state_machine.h"

namespace quorate::group {

class ReplicaImpl final : public CoreDriver,
                          public Replica,
                          public LogReader,
                          public EngineClient,
                          private SnapshotReceiverOwner,
                          private FileStateMachineOwner {
 public:
  ReplicaImpl(ReplicaStart start, HostContext& node, const ReplicaLimits& limits, StateMachine& state_machine,
              GroupEvents& events);
  ~ReplicaImpl() override { release_files(); }

  /// Replaces the initial state passed to the constructor, after a damaged log was repaired. Call it before start().
  /// The state machine keeps its records, unless the repair fetched a snapshot in place of the unreadable log entries.
  void begin_with(ReplicaStart start);
  void start() override;
  void drop_requests() override;
  void stop() override;
  [[nodiscard]] Generation last_generation() const override { return receiver_.last_used(); }

  /// Compares the lineage and the entries of a message with this log. Returns true if the core may get the message.
  [[nodiscard]] bool check_lineage(NodeId from, const GroupMessage& message);
  /// Makes these nodes compare their logs with this one.
  void compare_with(std::span<const NodeId> nodes);
  [[nodiscard]] bool has_compared_with(NodeId node) const { return exchange_.has_summary_of(node); }
  [[nodiscard]] bool has_peer_with_leader() const { return exchange_.has_peer_with_leader(); }
  /// Stores the commit index, unless an earlier write has done that.
  void write_commit_note();
  [[nodiscard]] peer::ClusterTimeline timeline() { return lineage_.timeline(); }

  void on_snapshot_message(NodeId from, const SnapshotMessage& message);
  void on_durable(WriteSeq write_seq) override;
  void on_peer_up(NodeId node, Incarnation incarnation) override;
  void on_peer_down(NodeId node, Incarnation incarnation) override;
  /// Node `requester` cannot read `entry` in its own log, and has asked for a copy. True if this replica can make
  /// progress without both that entry and that node. PayloadRepairOwner lists the conditions.
  [[nodiscard]] bool can_proceed_without(const EntryId& entry, NodeId requester) const;
  /// Decides whether to send `requester` a snapshot in place of a payload that this replica lacks. True if the entry is
  /// applied here, and `requester` cannot count on a leader to repair its log.
  [[nodiscard]] bool must_replace_payload(const EntryId& entry, NodeId requester) const;
  /// Offers a snapshot that contains `index` to a replica that waits for payloads, unless one is already being sent to
  /// it.
  void offer_snapshot_for_payloads(NodeId to, LogIndex index) { offer_snapshot(to, index, true); }
  /// See SnapshotSender::sending_time().
  [[nodiscard]] Duration snapshot_sending_time() const { return sender_.sending_time(); }
  /// Sends bytes to this group on another node. False if not sent.
  bool send(NodeId to, peer::Channel channel, Buffer message);
  [[nodiscard]] GroupEvents& events() { return events_; }
  [[nodiscard]] const PutLatencyStages& put_stages() const { return stages_; }
  /// Returns the data loss that this replica must report to its core if its log entries are deleted.
  [[nodiscard]] consensus::Loss loss_without_entries() const;
  /// True while the storage engine has not yet durably stored the index that was passed to persist_commit(). Always
  /// false for a FileStateMachine, whose entries write no records of other groups.
  [[nodiscard]] bool awaits_persisted_commit() const override {
    return started_ && files_ == nullptr && persisted_commit_ > write_progress.durable;
  }
  /// See FileStateMachine::admit_entries().
  [[nodiscard]] bool admit_entries(std::size_t bytes) { return files_ == nullptr || files_->admit_entries(bytes); }
  /// See FileStateMachine::is_fenced().
  [[nodiscard]] bool is_fenced() const { return files_ != nullptr && files_->is_fenced(); }

  // Replica
  [[nodiscard]] bool propose(RequestId request_id, Buffer command, NodeId origin) override;
  void read(RequestId request_id) override;
  void note_local_read() override;
  void transfer_leadership(NodeId to) override;
  void note_chosen_leader(NodeId node) override { node_.owner.on_leader_chosen(group_, node); }
  [[nodiscard]] bool must_delay(std::uint64_t bytes) const override { return node_.owner.has_backpressure(bytes); }
  [[nodiscard]] bool has_pressure() const override;
  [[nodiscard]] Admitted admit_write(WriteKind kind, std::uint64_t bytes) override;
  [[nodiscard]] std::uint64_t min_free_disk_bytes() const override;
  [[nodiscard]] env::Headroom headroom() override { return node_.meter.headroom(); }
  void reconfigure(RequestId request_id, consensus::Membership target,
                   std::vector<consensus::MemberUrls> member_urls) override;
  bool send_service_message(NodeId to, Buffer message) override {
    return send(to, peer::Channel::service, std::move(message));
  }
  bool send_urgent_service_message(NodeId to, Buffer message) override {
    return !stopped_ && node_.mesh != nullptr &&
           node_.mesh->send_urgent(to, peer::Channel::service, group_, {&message, 1});
  }
  void pin_records(Callback<PinnedRecords> to) override;
  [[nodiscard]] std::uint64_t memory_bytes() const {
    return state_machine_.memory_bytes() + state_machine_.restored_memory_bytes();
  }
  [[nodiscard]] bool is_comparable() const override { return state_machine_.is_comparable(); }
  void open_view(const std::shared_ptr<StateView>& view) override;
  void persist_commit(LogIndex index) override;
  [[nodiscard]] consensus::CoreStatus status() const override { return core_->status(); }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return core_->progress(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return node_.owner.member_urls(); }
  [[nodiscard]] std::optional<Instant> linked_since(NodeId node) const override {
    return node_.mesh == nullptr ? std::nullopt : node_.mesh->up_since(node);
  }
  [[nodiscard]] std::optional<Instant> receives_snapshot_since() const override { return receiver_.receives_since(); }
  [[nodiscard]] Version version() const override { return node_.version; }
  [[nodiscard]] bool has_pending_proposals() const override { return proposals_.outstanding() > 0; }
  [[nodiscard]] Version cluster_version() const override { return node_.cluster_version; }
  void set_cluster_version(Version version) override;
  [[nodiscard]] bool has_untrusted_state() const override {
    return serve_restriction(participation_facts()) != Restriction::none;
  }
  [[nodiscard]] LogIndex committed() const override { return applier_.committed(); }
  [[nodiscard]] LogIndex applied() const override { return applier_.applied(); }
  [[nodiscard]] NodeId self() const override { return self_; }

  // LogReader
  [[nodiscard]] EntryId last_entry() const override;
  [[nodiscard]] SlotTerms slot_terms() override;
  [[nodiscard]] LogHistory history() override;
  [[nodiscard]] LogIndex last_discarded() const override { return log_.discarded().index; }
  [[nodiscard]] Lineage applied_lineage() override;
  void hold_log(const BackupProgress& progress) override { node_.owner.hold_log(group_, progress); }
  [[nodiscard]] bool read_entries(LogIndex first, LogIndex last, std::vector<consensus::Entry>& out,
                                  Callback<Status> ready) override;

  // EngineClient
  [[nodiscard]] std::uint64_t additional_writes() const override { return state_machine_.additional_writes(); }
  [[nodiscard]] LogIndex collectable() const override { return files_ == nullptr ? applied() : files_->saved(); }
  [[nodiscard]] LogIndex writable() const override;
  [[nodiscard]] LogIndex collect(LogIndex limit, env::RecordBatch& batch) override {
    return state_machine_.collect(applier_.views().limit_collection(limit), batch);
  }
  void on_written() override {
    applier_.on_written(write_progress.written);
    serve_pins(0);
  }
  [[nodiscard]] bool discard(LogIndex durable) override;

 private:
  void finish_input() override;
  void release_buffers();
  void report_applied();
  /// Notifies the service of the repair, and drops the records of the damaged state.
  void on_loss_repaired() override;
  void apply();
  void drop_batch();
  void serve_reads();
  void end_iteration() override;
  /// Passes the pending proposals to the core, unless writes are throttled for a slow follower.
  void propose_batches();
  /// True if proposals must wait, so that a slow follower can catch up.
  [[nodiscard]] bool must_throttle();
  [[nodiscard]] bool could_be_elected(NodeId node) const;
  void on_throttle_timer(std::uint64_t);
  void on_readers_changed(std::uint64_t) { schedule_iteration_end(); }
  void resume_apply(std::uint64_t);
  void report_unsent(std::uint64_t);

  [[nodiscard]] std::optional<Term> query_highest_term() override;
  [[nodiscard]] bool postpones_campaign() override;
  /// See LogSummary::former_voters.
  [[nodiscard]] std::vector<NodeId> former_voters() const;
  void campaign_now(std::uint64_t) { timers_.set({consensus::TimerKind::election}); }
  /// The lineage that the log's base and a snapshot carry; empty if this node keeps none.
  [[nodiscard]] Lineage lineage_up_to(EntryId id) { return node_.history.is_checked ? lineage_.up_to(id) : Lineage(); }

  // snapshots: replica_snapshots.cc
  void on_offer(NodeId from, const SnapshotOffer& offer);
  void commit_common_prefix(NodeId from, const SnapshotOffer& offer);
  [[nodiscard]] bool wants(NodeId from, const SnapshotOffer& offer) override;
  [[nodiscard]] bool adopts(const consensus::SnapshotReceived& snapshot) override;
  /// See SnapshotSource::offer().
  void offer_snapshot(NodeId to, LogIndex index, bool replaces_payloads);
  void offer_snapshot_as_learner(std::uint64_t, NodeId to, LogIndex index) { offer_snapshot(to, index, false); }
  void adopt(EntryId snapshot);
  void adopt_before_start();
  void on_snapshot_sent(std::uint64_t, const consensus::SnapshotSent& outcome) { handle(outcome); }
  void on_snapshot_event(std::uint64_t, const SnapshotEvent& event) { events_.on_snapshot_event(event); }
  void serve_pins(std::uint64_t);

  // for a FileStateMachine
  void on_state_saved() override { node_.owner.on_applied(*this); }
  void on_restore_caught_up() override { receiver_.on_files_caught_up(); }
  [[nodiscard]] std::uint64_t missing_disk_bytes(std::uint64_t stored_bytes, std::uint64_t more_bytes) const override;
  void note_written(std::uint64_t bytes) override;
  void drop_old_files();
  void release_files();

  void process_effect(consensus::Effect& effect) override;
  // One overload per effect type.
  void process_effect(consensus::Persist& effect);
  void process_effect(consensus::Send& effect);
  void process_effect(consensus::Commit& effect);
  void process_effect(consensus::Appended& effect);
  void process_effect(consensus::Dropped& effect);
  void process_effect(consensus::ServeRead& effect);
  void process_effect(consensus::SendSnapshot& effect);
  void process_effect(consensus::InstallSnapshot& effect);
  void process_effect(consensus::ConfigurationChanged& effect);
  void process_effect(consensus::SetTimer& effect);
  void process_effect(consensus::CancelTimer& effect);
  void process_effect(consensus::RoleChanged& effect);
  void process_effect(consensus::Trace& effect);

  [[nodiscard]] wal::LogOp to_log_op(consensus::PersistOp& op, LogIndex& lowest);

  const bool terms_rise_;
  const std::uint32_t phase_1_quorum_;
  const ReplicaLimits& limits_;
  StateMachine& state_machine_;
  FileStateMachine* files_;  ///< the same state machine, if it is file-based; null after stop()
  GroupEvents& events_;
  ProposalQueue proposals_;
  WriteThrottle throttle_;
  /// Armed while proposals are held back so that a slow follower can catch up.
  env::Timer throttle_timer_{node_.loop, Callback<>::to<&ReplicaImpl::on_throttle_timer>(this)};
  ReaderTracker readers_;
  RetainedLog log_;
  WaitingReads reads_;
  DurableWatermark durable_;
  PutLatencyStages stages_;
  LogLineage lineage_;
  LineageExchange exchange_;
  Term last_put_term_;
  Applier applier_;
  TransferUrgency urgency_;
  Outbox outbox_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  SnapshotSource source_;
  RecordPins pins_;
  /// A snapshot on its way from an offer to the log.
  struct Incoming {
    EntryId wanted;       ///< the last snapshot that the core asked for
    Lineage lineage;      ///< of that snapshot
    WriteSeq installing;  ///< the pending log write that installs it, if any

    [[nodiscard]] bool is_installing() const { return !installing.is_none(); }
  } incoming_;

  /// Set if the core's current input stopped a timer or confirmed that the log is empty. Either may leave the replica
  /// idle.
  bool may_be_idle_ = false;
  LogIndex persisted_commit_;                             ///< the highest index passed to persist_commit()
  LogIndex reported_applied_;                             ///< the index of the last Applied input given to the core
  Term reported_term_;                                    ///< the term passed to the last on_term_applied
  std::vector<consensus::Reconfigure> reconfigurations_;  ///< collected in this loop iteration
  /// The leadership transfer requested in this iteration.
  std::optional<NodeId> transfer_to_;

  // Buffers that every step reuses.
  std::vector<RequestId> request_ids_;
  std::vector<consensus::Dropped> dropped_;
  std::vector<consensus::SendDropped> unsent_;
  consensus::Input propose_input_;
  bool is_proposing_ = false;  ///< the core is handling `propose_input_`
};

}  // namespace quorate::group
