#pragma once
// The state machine, as its snapshots and backups see it. Called on the loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "library/state/snapshot_records.h"

namespace quorate::library {

class StateSource {
 public:
  /// Receives the saved state, or null if the state machine has stopped. SavedState::view may have an error.
  using SaveCallback = std::move_only_function<void(std::shared_ptr<const SavedState>)>;

  virtual ~StateSource() = default;
  /// The last saved state. Only `name`, `size_bytes` and `is_on_disk` are set.
  [[nodiscard]] virtual SavedState last_saved() const = 0;
  /// True if many log entries follow the last saved state, and a new state can be saved. Such an old state should not
  /// be sent as a snapshot: the receiver would start so far behind that the leader would throttle writes for it.
  [[nodiscard]] virtual bool is_last_saved_old() const = 0;
  /// Saves the state machine's state, after it has applied all entries that are in the job queue now. The callback may
  /// run inside this call.
  virtual void save_soon(SaveCallback on_saved_state) = 0;
  /// For these two, see group::FileStateMachineOwner.
  [[nodiscard]] virtual std::uint64_t missing_disk_bytes(std::uint64_t stored_bytes,
                                                         std::uint64_t more_bytes) const = 0;
  virtual void note_written(std::uint64_t bytes) = 0;
  /// Calls FileView::close() on the right worker.
  virtual void close_view(std::shared_ptr<FileView> view, std::string reason) = 0;
};

}  // namespace quorate::library
