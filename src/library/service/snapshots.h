#pragma once
// Sends and receives a group's snapshots, and writes its backups.
//
// Invariants:
//   1. File I/O runs on the transfer worker for snapshots, and on the saving worker for backups; never on the loop.
//   2. The amount of received data that is not yet written to disk is bounded.
//   3. A copy of an on-disk state machine is shared by all readers while it is recent enough. It is removed when it has
//      been unused for a while.
// Owned by the apply queue, on the loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "env/timer.h"
#include "group/state_machine/file_state_machine.h"
#include "library/service/group_service.h"
#include "library/state/manifest.h"
#include "library/state/snapshot_records.h"

namespace quorate::library {

class StateSource {
 public:
  /// Receives the saved state, ready to be read, or null if no such state could be saved.
  using SaveCallback = std::move_only_function<void(std::shared_ptr<const SavedState>)>;

  virtual ~StateSource() = default;
  /// The last saved state. Only `name` and `is_on_disk` are set.
  [[nodiscard]] virtual SavedState last_saved() const = 0;
  /// True if many log entries follow the last saved state, and a new state can be saved. Such an old state should not
  /// be sent as a snapshot: the receiver would start so far behind that the leader would throttle writes for it.
  [[nodiscard]] virtual bool is_last_saved_old() const = 0;
  /// Saves the state machine's state, after it has applied all entries that are in the job queue now.
  virtual void save_soon(SaveCallback on_saved_state) = 0;
};

class Snapshots {
 public:
  Snapshots(const service::GroupContext& context, GroupFiles& files, Workers& workers, StateSource& source);

  void set_owner(group::FileStateMachineOwner* owner) { owner_ = owner; }
  void on_saved(std::shared_ptr<const SavedState> state);
  /// Removes the unfinished snapshots of earlier incarnations. Only the first call does anything.
  void remove_stale_snapshots(Generation present);
  void shut_down(const v1::Error& reason);

  /// Registers a backup and returns its number, for begin_backup() and finish_backup(). The backup completes at the
  /// latest in shut_down().
  [[nodiscard]] std::uint64_t add_backup(Done<std::uint64_t> done);
  /// Saves the state, and passes it to `write` on the saving worker.
  void begin_backup(std::uint64_t number, std::function<Status(SnapshotReader&, const GroupFiles&)> write);
  void finish_backup(std::uint64_t number, v1::Result<std::uint64_t> result);
  [[nodiscard]] std::size_t backups() const { return backups_.size(); }

  // See group::FileStateMachine.
  void open(LogIndex min_index, Callback<std::shared_ptr<group::SnapshotFile>> opened);
  void begin_receiving(Generation generation);
  [[nodiscard]] Status receive(ByteView key, ByteView value);
  [[nodiscard]] bool is_receiving_behind() const;
  void settle_receiving(LogIndex index, Callback<Status> done);
  void abandon_receiving();
  [[nodiscard]] std::pair<Generation, Manifest> take_received();

 private:
  class Outgoing;
  struct Incoming;

  void open_state(std::shared_ptr<const SavedState> state, Callback<std::shared_ptr<group::SnapshotFile>> opened);
  void on_copy_timer(std::uint64_t);

  const GroupId group_;
  const env::Clock& clock_;
  env::RecordStore& records_;
  const Duration copy_lifetime_;
  GroupFiles& files_;
  Workers& workers_;
  StateSource& source_;
  group::FileStateMachineOwner* owner_ = nullptr;

  /// Reading the last saved state failed, so the next snapshot needs a new save.
  bool is_last_unreadable_ = false;
  /// Copies of an on-disk state machine, oldest first. Readers share them.
  std::vector<std::shared_ptr<const SavedState>> copies_;
  env::Timer copy_timer_;
  std::map<std::uint64_t, Done<std::uint64_t>> backups_;
  std::uint64_t last_backup_ = 0;
  std::shared_ptr<Incoming> incoming_;
  std::size_t unwritten_bytes_ = 0;
  bool may_have_stale_snapshots_ = true;
};

}  // namespace quorate::library
