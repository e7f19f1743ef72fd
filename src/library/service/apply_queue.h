#pragma once
// The adapter between a replica and the user's state machine. It queues jobs for the StateMachineRunner: committed
// entries to apply, and the saves that SnapshotPolicy requests. An entry counts as applied once it is in the job queue,
// because later reads are queued after it.
//
//   not open --open_state_machine()--> loading --> running --exception or I/O error--> stopped
//
// Invariants:
//   1. Entries enter the queue only while the state machine runs and the queue is not full. The others stay in the log.
//   2. A save enters the queue only when the log is durable up to the last enqueued entry. Until then no further entry
//      is enqueued.
//   3. save() succeeds only when the next start would find the saved state, or a later one.
//   4. A concurrent read of an on-disk state machine enters the queue after a commit of all entries before it.
// Owned by the group's service, on the loop.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "group/replica/log_reader.h"
#include "group/state_machine/file_state_machine.h"
#include "library/service/backups.h"
#include "library/service/calls.h"
#include "library/service/group_service.h"
#include "library/service/job_queue.h"
#include "library/service/snapshot_policy.h"
#include "library/service/snapshots.h"
#include "library/service/state_machine_runner.h"
#include "library/state/manifest.h"

namespace quorate::library {

class ApplyQueue final : public group::FileStateMachine, private RunnerEvents, private StateSource {
 public:
  /// `on_changed` is called when the state machine has started, and when it has stopped.
  ApplyQueue(const service::GroupContext& context, const GroupConfig& config, const GroupEnvironment& environment,
             Calls& calls, service::EngineContext& engine_context, service::RequestEngine& engine,
             std::function<void()> on_changed);

  /// True if a state machine is being loaded, or was loaded. False again after a failed load: no entry was consumed, so
  /// another state machine may be opened.
  [[nodiscard]] bool is_taken() const { return opened_ || status_.is_open; }
  void open_state_machine(v1::detail::StateMachineType type, Done<void> done);
  void run_queries(std::shared_ptr<Queries> queries);
  /// Runs `job` on the loop, once the state machine's worker has finished all jobs that are queued now.
  void after_queued_jobs(Job job);
  /// An entry that the state machine has finished, unlike applied(). Each call asks the worker for a newer one. None if
  /// the state machine does not run.
  [[nodiscard]] std::optional<LogIndex> poll_finished_index();
  [[nodiscard]] Backups& backups() { return backups_; }
  [[nodiscard]] const Backups& backups() const { return backups_; }
  [[nodiscard]] const GroupFiles& files() const { return files_; }
  /// The calls of save() that have no result yet.
  [[nodiscard]] std::size_t saves() const { return unwritten_saves_ + pending_saves_.size(); }
  [[nodiscard]] bool is_running() const { return status_.is_open && !status_.stopped; }
  /// True if the state machine has applied no command, and the group's version is below `version`.
  [[nodiscard]] bool is_unused_and_below(std::uint32_t version) const {
    return runner_.applied() == 0 && runner_.version() < version;
  }
  [[nodiscard]] StateMachineStatus status() const;
  /// Cancels file operations, and fails all pending calls and saves. Call it when the node stops.
  void shut_down(const v1::Error& reason);
  /// See GroupService's functions of these names.
  void save(Done<std::uint64_t> done);
  void erase(std::function<void()> done);
  void seal() { is_sealed_ = true; }
  [[nodiscard]] std::optional<LogIndex> replay_log(group::LogReader& log);
  void close_state_machine();

  // group::StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work& work,
                                        Callback<> ready) override;
  void skip(LogIndex index) override { enqueued_ = index; }
  [[nodiscard]] LogIndex applied() const override { return enqueued_; }
  [[nodiscard]] std::uint64_t snapshot_bytes() const override { return status_.saved_bytes; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  void on_saved(LogIndex index) override;
  void begin_restore(Generation generation) override { snapshots_.begin_receiving(generation); }
  [[nodiscard]] Status restore(ByteView key, ByteView value) override { return snapshots_.receive(key, value); }
  void adopt_restored() override;
  void abandon_restore() override { snapshots_.abandon_receiving(); }
  void hash_into(Hasher& hasher) const override { hasher.add(enqueued_); }
  [[nodiscard]] bool is_comparable() const override { return has_digest_ && is_running(); }
  void open_view(const std::shared_ptr<group::StateView>& view) override;

  // group::FileStateMachine
  void set_owner(group::FileStateMachineOwner* owner) override;
  [[nodiscard]] LogIndex saved() const override { return manifest_.index; }
  void on_log_durable() override;
  [[nodiscard]] bool admit_entries(std::size_t bytes) override;
  [[nodiscard]] bool is_fenced() const override { return !fence_.is_confirmed(); }
  [[nodiscard]] bool requires_fence(NodeId peer) const override { return fence_.is_required_of(peer); }
  void on_fence_required() override { fence_.on_required(); }
  [[nodiscard]] bool is_damaged() const override { return manifest_.is_damaged; }
  void drop_other_generations() override;
  void open_snapshot(LogIndex min_index, Callback<std::shared_ptr<group::SnapshotFile>> opened) override {
    if (!is_sealed_) {  // a replayed state is not a committed one
      snapshots_.open(min_index, opened);
    }
  }
  [[nodiscard]] bool is_restore_behind() const override { return snapshots_.is_receiving_behind(); }
  void persist_restore(LogIndex index, Callback<Status> done) override { snapshots_.settle_receiving(index, done); }

 private:
  /// A call of save() whose state file is durable, but perhaps not the manifest that points to it.
  struct PendingSave {
    LogIndex manifest_index;
    std::uint64_t command_index = 0;
    Done<std::uint64_t> done;
  };

  // RunnerEvents
  void on_loaded(std::uint64_t size_bytes) override;
  void on_state_durable(std::shared_ptr<const SavedState> state) override;
  void on_files_grown(std::uint64_t bytes) override;
  void on_state_machine_stopped(const v1::Error& reason, ErrorCode cause, Generation damaged) override;

  // StateSource
  [[nodiscard]] SavedState last_saved() const override;
  [[nodiscard]] bool is_last_saved_old() const override { return is_running() && policy_.is_last_save_old(); }
  void save_soon(SaveCallback on_saved_state) override;
  [[nodiscard]] std::uint64_t missing_disk_bytes(std::uint64_t stored_bytes, std::uint64_t more_bytes) const override {
    return owner_ == nullptr ? 0 : owner_->missing_disk_bytes(stored_bytes, more_bytes);
  }
  void note_written(std::uint64_t bytes) override {
    if (owner_ != nullptr) {
      owner_->note_written(bytes);
    }
  }
  void close_view(std::shared_ptr<FileView> view, std::string reason) override;

  [[nodiscard]] Status check_files();
  [[nodiscard]] bool makes_copies() const { return is_on_disk_ && !has_frozen_views_; }
  void count(std::size_t bytes);
  void publish_durable_index();
  [[nodiscard]] bool takes_entries() const;
  /// Schedules advance() for the end of the loop iteration, if apply() is blocked on an entry or a save is due.
  void schedule(std::uint64_t = 0);
  void advance(std::uint64_t);
  [[nodiscard]] bool is_durable(const PendingSave& pending) const;
  void complete_durable_saves();
  void on_manifest_flushed(std::uint64_t, Status);
  void on_slice_ended(std::uint64_t, Status read);
  void stop(const v1::Error& reason);

  const GroupId group_;
  const GroupConfig& config_;
  env::Loop& loop_;
  env::RecordStore& records_;
  Workers& workers_;
  Calls& calls_;
  service::EngineContext& engine_context_;
  service::RequestEngine& engine_;
  const std::function<void()> on_changed_;
  const TimelineFence fence_;
  GroupFiles files_;
  JobQueue queue_;
  StateMachineRunner runner_;
  Snapshots snapshots_;
  Backups backups_;
  SnapshotPolicy policy_;
  group::FileStateMachineOwner* owner_ = nullptr;
  StateMachineStatus status_;
  Done<void> opened_;  ///< set while the state machine is being loaded for the first time
  bool is_on_disk_ = false;
  bool has_frozen_views_ = false;
  bool reads_last_commit_ = false;  ///< see invariant 4
  bool has_digest_ = false;
  v1::Error damage_;  ///< the error to report once the manifest durably records the damage

  Generation generation_;
  Generation durable_generation_;  ///< the one that a restart would use
  Manifest manifest_;              ///< the manifest of the last saved state
  LogIndex manifest_index_;        ///< the index in the stored manifest
  LogIndex flushed_index_;         ///< the index in the durable manifest; the state files before it were removed
  LogIndex enqueued_;              ///< the last entry that was enqueued
  LogIndex last_command_;          ///< the same, without the entries that the state machine does not get
  LogIndex polled_;                ///< `enqueued_` at the last poll_finished_index()
  /// Shared with the jobs that set it, which may run after this object is gone.
  std::shared_ptr<LogIndex> finished_ = std::make_shared<LogIndex>();
  Callback<> resume_;  ///< set while apply() is blocked on an entry; resumes the replica
  bool is_scheduled_ = false;

  std::size_t queued_bytes_ = 0;                      ///< an upper bound for the bytes in the queue
  std::size_t unreported_bytes_ = 0;                  ///< bytes queued since the last job that reports progress
  std::vector<SaveCallback> next_save_callbacks_;     ///< called when the next state machine save completes
  std::vector<SaveCallback> current_save_callbacks_;  ///< waiting for the save in progress
  std::size_t unwritten_saves_ = 0;                   ///< the calls of save() among these callbacks
  std::deque<PendingSave> pending_saves_;
  std::vector<std::shared_ptr<Queries>> reads_after_commit_;
  bool needs_view_ = false;             ///< one of `next_save_callbacks_` reads the files of an on-disk state machine
  std::uint64_t bytes_since_stop_ = 0;  ///< the entries that have arrived since the state machine stopped

  bool is_sealed_ = false;
  bool is_replaying_slice_ = false;
  LogIndex replayed_;  ///< the last entry that replay_log() has queued
};

}  // namespace quorate::library
