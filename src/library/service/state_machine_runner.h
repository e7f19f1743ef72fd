#pragma once
// Runs the user's state machine and its sessions: loads them, applies entries to them, and saves them.
//
// Invariants:
//   1. Each operation of the log is applied once. An on-disk state machine may already contain entries beyond the index
//      in its manifest; those are skipped.
//   2. Before an on-disk state machine commits, the matching metadata is made durable. So after a crash there is
//      always metadata for the index that committed() returns.
//   3. After an exception or an I/O error the state machine is destroyed, and all further jobs do nothing. A failure to
//      freeze or copy its files is an exception to that: it only fails the view.
//   4. Its frozen views are released, and its concurrent reads have returned, before it is destroyed.
//   5. An on-disk state machine whose files have grown by `max_growth_bytes` commits before its next entry, if the log
//      is durable up to there. A commit that the loop requests would come only after all queued entries.
// Owned by the group's service. Its functions run on the apply worker, and its events on the loop.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "library/service/call_batch.h"
#include "library/service/concurrent_reads.h"
#include "library/service/growth_meter.h"
#include "library/service/log_entry.h"
#include "library/service/workers.h"
#include "library/state/commit_journal.h"
#include "library/state/group_files.h"
#include "library/state/metadata.h"
#include "library/state/snapshot_records.h"

namespace quorate::library {

class RunnerEvents {
 public:
  virtual ~RunnerEvents() = default;
  /// Called when the state machine has loaded its state. See SavedState::size_bytes.
  virtual void on_loaded(std::uint64_t size_bytes) = 0;
  /// Called when a saved state is durable. Its index is after the requested one if an on-disk state machine is ahead of
  /// the log's replay.
  virtual void on_state_durable(std::shared_ptr<const SavedState> state) = 0;
  /// Called when the files of an on-disk state machine have grown by `max_growth_bytes` or more since the last call.
  virtual void on_files_grown(std::uint64_t bytes) = 0;
  /// Called when the state machine has stopped. `damaged` is the generation whose files are damaged, or none.
  virtual void on_state_machine_stopped(const v1::Error& reason, ErrorCode cause, Generation damaged) = 0;
};

class StateMachineRunner {
 public:
  StateMachineRunner(GroupId group, GroupFiles& files, Workers& workers, Worker worker, RunnerEvents& events,
                     std::uint64_t max_growth_bytes)
      : group_(group),
        files_(files),
        workers_(workers),
        worker_(worker),
        events_(events),
        max_growth_bytes_(max_growth_bytes) {}
  ~StateMachineRunner() { end(); }
  StateMachineRunner(const StateMachineRunner&) = delete;
  StateMachineRunner& operator=(const StateMachineRunner&) = delete;

  /// `is_on_disk` is the kind of the saved state `from`.
  void start(v1::detail::StateMachineType type, StateName from, bool is_on_disk);
  /// Replaces the state machine with a new one that is loaded from the saved state `from`.
  void load(StateName from);
  /// Applies the operations of one log entry. `replies` holds the calls that wait for them; it may be null.
  void apply(LogIndex index, ByteView entry, Replies* replies);
  void read(const std::shared_ptr<Queries>& queries);
  /// The state machine's replica_digest(). All entries up to `index` must have been applied. Returns nullopt if the
  /// state is ahead of `index`, or if other members may run another version of the state machine.
  [[nodiscard]] std::optional<std::uint64_t> digest_at(LogIndex index);
  /// Saves the state. All entries up to `index` must have been applied, and be durable in the log. `needs_view`
  /// concerns only on-disk state machines.
  void save(LogIndex index, bool needs_view);
  /// Destroys the state machine, without an event.
  void end() {
    is_stopped_ = true;
    destroy_state_machine();
  }

  /// Any thread may call it. The log is durable and committed up to `index`.
  void set_durable(LogIndex index) { durable_.store(index.value(), std::memory_order_release); }
  /// Any thread may call these three. finished() is the last log entry that the state machine has completed.
  [[nodiscard]] LogIndex finished() const { return LogIndex(finished_.load(std::memory_order_relaxed)); }
  [[nodiscard]] std::uint64_t applied() const { return applied_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::uint32_t version() const { return version_.load(std::memory_order_relaxed); }

 private:
  using StateMachinePtr = std::shared_ptr<v1::detail::AnyStateMachine>;

  [[nodiscard]] Status load_in_memory(StateName from, std::uint64_t& size_bytes);
  [[nodiscard]] Status open_on_disk(StateName from, std::uint64_t& size_bytes);
  [[nodiscard]] Status check_metadata(const Metadata& metadata) const;
  /// These three return the operation's result, or nullopt if the operation stopped the state machine.
  [[nodiscard]] std::optional<v1::Result<std::string>> apply_operation(const Operation& operation,
                                                                       std::uint64_t random);
  [[nodiscard]] std::optional<v1::Result<std::string>> apply_once(const Operation& operation, std::uint64_t random);
  [[nodiscard]] std::optional<std::string> run_command(ByteView command, std::uint64_t random);
  [[nodiscard]] Status save_in_memory(std::shared_ptr<SavedState> state);
  [[nodiscard]] Status commit_on_disk(std::shared_ptr<SavedState> state, bool needs_view);
  [[nodiscard]] Status commit(StateName name);
  void commit_if_grown();
  /// Returns the size of the files, from which their growth counts from now on.
  std::uint64_t measure_files();
  void stop_after_failed_save(const Error& reason);
  [[nodiscard]] Result<std::shared_ptr<FileView>> make_view();
  void destroy_state_machine();
  void publish();
  void stop(const Error& reason, Generation damaged = {});

  const GroupId group_;
  GroupFiles& files_;
  Workers& workers_;
  const Worker worker_;
  RunnerEvents& events_;
  const std::uint64_t max_growth_bytes_;
  v1::detail::StateMachineType type_;
  bool is_stopped_ = true;
  /// Shared with the background job that saves a snapshot, because the snapshot may point into the state machine.
  StateMachinePtr state_machine_;
  Metadata metadata_;
  CommitJournal journal_{files_};
  GrowthMeter growth_;
  std::uint64_t reported_growth_bytes_ = 0;  ///< since the last commit
  const std::shared_ptr<ConcurrentReads> reads_ = std::make_shared<ConcurrentReads>();
  std::vector<std::shared_ptr<FileView>> frozen_views_;
  std::uint64_t copies_ = 0;
  StateName reached_;                  ///< the last log entry that the state machine's state includes
  std::uint64_t committed_index_ = 0;  ///< for an on-disk state machine: the argument of the last commit()
  std::atomic<std::uint64_t> durable_ = 0;
  std::atomic<std::uint64_t> finished_ = 0;
  std::atomic<std::uint64_t> applied_ = 0;
  std::atomic<std::uint32_t> version_ = 1;
};

}  // namespace quorate::library
