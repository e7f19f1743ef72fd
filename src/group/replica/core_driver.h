#pragma once
// Drives one core: gives it its inputs, and processes its effects. This is the part of a replica's runtime that is
// common to protocols with and without a log.
//
// Invariants:
// 1. The core is never reentered: inputs that arise while effects are processed wait until all effects are done.
// 2. Effects are processed in the order in which consensus::Executor releases them.
// 3. After stop() nothing is sent, written, confirmed or served.
// 4. Log repairs that recovery has prepared are written before everything else. The repair of lost data is recorded in
//    the log as soon as the core reports it.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "consensus/contract/core.h"
#include "consensus/contract/executor.h"
#include "group/host_context.h"
#include "group/lineage/lineage.h"
#include "group/replica/core_timers.h"
#include "group/replica/participation.h"

namespace quorate::group {

/// The state with which a replica starts.
struct ReplicaStart {
  GroupId group;
  NodeId self;
  Incarnation incarnation;
  Generation generation;  ///< the generation of the records that the state machine uses
  std::unique_ptr<consensus::Core> core;
  LogIndex applied;                  ///< the last index that the recovered state machine contains
  EntryId discarded;                 ///< the last entry that was discarded from the log
  consensus::Membership membership;  ///< the membership in effect at `discarded`
  std::vector<std::pair<LogIndex, consensus::Membership>> changes;  ///< later memberships in the log, by index
  Generation last_generation;  ///< the highest generation for which the storage engine may hold records
  /// The operations that repair the log (group/repair/damage_assessment.h). They are held back until just before the
  /// replica's first write, so that the damaged log is not modified before other members have responded to this
  /// replica.
  std::vector<wal::LogOp> repair_log;
  /// True if terms never decrease along the log: see consensus::CoreFactory::ids_identify_prefix.
  bool terms_rise = false;
  bool notifies_readers = false;     ///< see consensus::CoreConfig::notifies_readers
  std::uint32_t phase_1_quorum = 0;  ///< see quorum::PhaseSizes::phase_1
  LogIndex persisted_commit{};       ///< the log is committed up to here: see Replica::persist_commit()
  /// The number of the log frame that initialized a bootstrapped or uninitialized replica; otherwise 0. The core's
  /// first write must go into a later batch than that frame.
  std::uint64_t first_frame = 0;
  Lineage lineage{};           ///< up to `discarded`
  Lineage before_damage{};     ///< see LogLineage::on_damaged()
  LogIndex known_commit{};     ///< the log is committed up to here, which the core may not know
  bool has_restarted = false;  ///< the replica starts with a node that has run before
  /// The replica applies entries up to here without a leader. Unlike `persisted_commit`, this delays no removal.
  LogIndex replay_until{};
};

class CoreDriver {
 public:
  virtual ~CoreDriver() = default;
  CoreDriver(const CoreDriver&) = delete;
  CoreDriver& operator=(const CoreDriver&) = delete;

  /// Processes the core's first effects. Called once, when the links exist.
  virtual void start();
  /// Fails the service's requests in progress. Called before a removed replica is stopped.
  virtual void drop_requests() = 0;
  virtual void stop();

  void on_message(NodeId from, ByteView core_bytes, std::span<const consensus::Entry> entries);
  /// Called when the replica's log writes up to `write_seq` are durable.
  virtual void on_durable(WriteSeq write_seq);
  virtual void on_peer_up(NodeId node, Incarnation incarnation);
  virtual void on_peer_down(NodeId node, Incarnation incarnation);
  void on_peer_suspected(NodeId node) { handle(consensus::PeerSuspected{node}); }

  /// Called when the node's disk was rolled back, or its last write is damaged. A replica that follows a leader already
  /// has nothing left to protect.
  void begin_rollback_recovery();
  /// Call it at intervals. Returns true if the replica has recovered, or never had to.
  bool continue_rollback_recovery();
  /// Lets the replica count in full again; see consensus::RolledBack::is_withdrawn.
  void cancel_rollback_recovery();

  [[nodiscard]] const consensus::Core& core() const { return *core_; }
  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] bool is_started() const { return started_; }
  /// False while the core has no timer, because it is quiesced.
  [[nodiscard]] bool is_awake() const { return timers_.any_armed(); }
  /// An upper bound on the generation of this group's records in the storage engine.
  [[nodiscard]] virtual Generation last_generation() const { return last_generation_; }
  /// True if the replica lost data to disk damage and has not been repaired yet, or if the log record of the repair is
  /// not durable yet.
  [[nodiscard]] bool has_loss() const { return has_loss_ || loss_end_frame_.has_value(); }
  /// Calls on_loss_repaired() once the log durably records that this replica has recovered from its data loss.
  void report_loss_repaired();
  /// True if any data loss found during recovery has been recorded in the log.
  [[nodiscard]] bool has_recorded_loss() const { return log_repair_.empty(); }

 protected:
  /// Takes ownership of `start.core` and `start.repair_log`.
  CoreDriver(ReplicaStart& start, HostContext& node);

  virtual void process_effect(consensus::Effect& effect) = 0;
  /// Called when all effects of an input were processed.
  virtual void finish_input() = 0;
  /// Called at the end of a loop iteration in which schedule_iteration_end() was called.
  virtual void end_iteration() = 0;
  /// Called when the replica's lost data has been repaired, and the log has durably recorded that.
  virtual void on_loss_repaired() {}
  /// The value for consensus::RolledBack::highest_term; none while the voters are still being asked for it.
  [[nodiscard]] virtual std::optional<Term> query_highest_term() { return Term(); }
  /// True if an expired election timer must be postponed.
  [[nodiscard]] virtual bool postpones_campaign() { return false; }

  [[nodiscard]] ParticipationFacts participation_facts() const;

  /// Steps the core and processes the resulting effects.
  void handle(const consensus::Input& input);
  /// Like handle(), but calls `invoke` instead of Core::step(). `invoke` must make one call into the core.
  template <class Invoke>
  void handle_request(const Invoke& invoke) {
    if (stopped_ || !started_) {
      return;
    }
    begin_input();
    invoke();
    process_effects();
    end_input();
  }
  void step(const consensus::Input& input);
  /// Tells the core that its writes up to `write_seq` are durable.
  void confirm(WriteSeq write_seq);
  void schedule_iteration_end();
  /// Appends the pending operations that repair a damaged log, if any. Must be called before each write to the log.
  void write_log_repair();
  void end_loss();
  void trace(std::string_view name, std::uint64_t number = 0) { node_.traces.trace({name, group_.value(), number}); }

  const GroupId group_;
  const NodeId self_;
  HostContext& node_;
  std::unique_ptr<consensus::Core> core_;
  CoreTimers timers_;
  bool started_ = false;
  bool stopped_ = false;
  bool handling_ = false;               ///< true while the core runs or its effects are being processed
  bool has_loss_ = false;               ///< the replica lost data to disk damage and is not repaired yet
  std::vector<wal::LogOp> log_repair_;  ///< pending repair operations, written before any other write
  RollbackRecovery rollback_ = RollbackRecovery::none;

 private:
  void begin_input();
  void end_input();
  /// A replica that saves memory holds effect buffers only while its core processes an input. It borrows them from a
  /// small pool of the node, so that they stay in the CPU cache.
  void borrow(std::vector<consensus::Effect>& buffer);
  void give_back(std::vector<consensus::Effect>& buffer);
  void give_back_buffers();
  void process_effects();
  void process_ready();
  /// If the core has just been repaired after a data loss, records that in the log.
  void record_loss_repaired();
  void on_timer(std::uint64_t, consensus::TimerKind kind);
  [[nodiscard]] Duration wait_for_busy_peers(consensus::TimerKind kind) const;
  void on_iteration_end(std::uint64_t);

  const Generation last_generation_;  ///< the highest generation that recovery found
  std::uint64_t first_frame_;
  consensus::Executor executor_;
  std::optional<std::uint64_t> loss_end_frame_;  ///< log frame that records the repair, until it is durable
  bool iteration_end_scheduled_ = false;
  bool had_uncertain_tail_ = false;  ///< before consensus::RolledBack

  // Buffers that every step reuses.
  std::vector<consensus::Effect> effects_;
  std::vector<consensus::Effect> ready_;
};

}  // namespace quorate::group
