#pragma once
// Sends and receives a group's snapshots.
//
// Invariants:
//   1. File I/O runs on the transfer worker, never on the loop.
//   2. The amount of received data that is not yet written to disk is bounded.
//   3. A view of an on-disk state machine is shared by all transfers while it is recent enough.
//   4. If the state cannot be read, only that transfer fails. The next attempt waits, because a copy blocks commands.
// Owned by the apply queue, on the loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "group/state_machine/file_state_machine.h"
#include "library/service/group_service.h"
#include "library/service/open_views.h"
#include "library/service/state_source.h"
#include "library/state/manifest.h"
#include "library/state/snapshot_records.h"

namespace quorate::library {

class Snapshots {
 public:
  /// `on_failure` reports why a snapshot could not be read.
  Snapshots(const service::GroupContext& context, const GroupConfig& config, GroupFiles& files, Workers& workers,
            StateSource& source, std::function<void(const std::string& reason)> on_failure);

  void set_owner(group::FileStateMachineOwner* owner) { owner_ = owner; }
  /// See OpenViews::on_saved().
  void on_saved(std::shared_ptr<const SavedState> state, bool is_copy);
  /// Removes the unfinished snapshots of earlier incarnations. Only the first call does anything.
  void remove_stale_snapshots(Generation present);
  void shut_down() { views_.close_all("the group has stopped"); }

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

  void open_state(std::shared_ptr<const SavedState> state, Instant began,
                  Callback<std::shared_ptr<group::SnapshotFile>> opened);
  void on_unreadable(const Error& reason, Duration wasted);

  const GroupId group_;
  const env::Clock& clock_;
  env::RecordStore& records_;
  const Duration election_timeout_;
  GroupFiles& files_;
  Workers& workers_;
  StateSource& source_;
  const std::function<void(const std::string&)> on_failure_;
  group::FileStateMachineOwner* owner_ = nullptr;

  /// Reading the last saved state failed, so the next snapshot needs a new save.
  bool is_last_unreadable_ = false;
  Instant next_attempt_;
  OpenViews views_;
  std::shared_ptr<Incoming> incoming_;
  std::size_t unwritten_bytes_ = 0;
  bool may_have_stale_snapshots_ = true;
};

}  // namespace quorate::library
