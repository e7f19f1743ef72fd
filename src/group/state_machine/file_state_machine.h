#pragma once
// A state machine that keeps its state in its own files, and saves it only occasionally. It uses the record store only
// to note which saved state is current. So collect() returns the index of the last saved state, no matter how much of
// the log is durable.
//
// The invariants of state_machine.h apply, except that the records alone are not a snapshot. In addition: 1. A state is
// saved only at an index up to which the log is durable here.
//   2. Its snapshot is a sequence of records that are read from files and written to files, off the loop.
//   3. Callbacks run on the loop, never inside the call that takes them, and only while the state machine has an owner.
// Owned by the group's service, on the loop.

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/assert.h"
#include "group/state_machine/state_machine.h"

namespace quorate::group {

/// Reads a saved state as records, to send it as a snapshot. Each receiver gets its own instance.
class SnapshotFile {
 public:
  virtual ~SnapshotFile() = default;
  [[nodiscard]] virtual LogIndex index() const = 0;
  /// About the disk space that a receiver needs; 0 if that is unknown.
  [[nodiscard]] virtual std::uint64_t size_bytes() const { return 0; }
  /// Reads the snapshot's next page of records asynchronously. An error ends only this snapshot transfer.
  virtual void read_page(std::size_t max_bytes, Callback<Result<env::RecordPage>> done) = 0;
};

/// The interface through which a FileStateMachine calls back into its replica.
class FileStateMachineOwner {
 public:
  virtual ~FileStateMachineOwner() = default;
  /// The last index that is applied, and durable in the log.
  [[nodiscard]] virtual LogIndex writable() const = 0;
  /// Called when FileStateMachine::saved() has increased.
  virtual void on_state_saved() = 0;
  /// Called when FileStateMachine::is_restore_behind() has become false.
  virtual void on_restore_caught_up() = 0;
  /// The free space that the disk lacks for temporary files, of which `stored_bytes` exist and `more_bytes` follow.
  [[nodiscard]] virtual std::uint64_t missing_disk_bytes(std::uint64_t stored_bytes,
                                                         std::uint64_t more_bytes) const = 0;
  /// Called when the state machine has written about this many bytes, so that the free space is measured in time.
  virtual void note_written(std::uint64_t bytes) = 0;
};

class FileStateMachine : public StateMachine {
 public:
  /// Sets the replica that owns this state machine. Called with null when the replica has stopped.
  virtual void set_owner(FileStateMachineOwner* owner) = 0;
  /// The index of the last saved state.
  [[nodiscard]] virtual LogIndex saved() const = 0;
  /// Called when FileStateMachineOwner::writable() may have increased.
  virtual void on_log_durable() = 0;
  /// Called for each received message with entries; `bytes` is its size. Returns false to drop the message, because the
  /// state machine will apply nothing, so that the log would grow without bound.
  [[nodiscard]] virtual bool admit_entries(std::size_t /*bytes*/) { return true; }
  /// While this is true, the replica drops all consensus messages and starts no election on a timeout. So it counts for
  /// no other replica's quorum.
  [[nodiscard]] virtual bool is_fenced() const { return false; }
  /// True if `peer` must be fenced after a restart, which its own disk may be too old to tell.
  [[nodiscard]] virtual bool requires_fence(NodeId /*peer*/) const { return false; }
  /// Called if requires_fence() is true on a peer, before the first consensus message of each connection to it.
  virtual void on_fence_required() {}

  /// True if the last recover() returned no index because the files are damaged. Then the replica may start
  /// uninitialized.
  [[nodiscard]] virtual bool is_damaged() const = 0;
  /// Deletes the files of all generations except the current one.
  virtual void drop_other_generations() = 0;

  /// Opens a saved state, which should be at `min_index` or later, and calls `opened` with it. Calls `opened` with null
  /// if no saved state is available now.
  virtual void open_snapshot(LogIndex min_index, Callback<std::shared_ptr<SnapshotFile>> opened) = 0;
  /// True while too many records passed to restore() are still waiting to be written to disk.
  [[nodiscard]] virtual bool is_restore_behind() const = 0;
  /// Called instead of finish_restore(). Makes the restored files durable as the state at `index`, and writes the
  /// records that mark that state as current.
  virtual void persist_restore(LogIndex index, Callback<Status> done) = 0;

 private:
  [[nodiscard]] Result<LogIndex> finish_restore() final { QUORATE_UNREACHABLE("files end with persist_restore()"); }
};

}  // namespace quorate::group
