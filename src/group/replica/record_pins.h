#pragma once
// Pinned views of one replica's records, for backups. A view contains at least everything that was applied when it
// was requested.
//
// Invariants:
// 1. A view has two cursors, for two passes over the same records.
// 2. No callback runs inside request_pin().
// 3. Each callback runs at most once, and never after the replica has stopped.
// Owned by the replica's runtime, on the node's loop.

#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "env/record_store.h"
#include "group/state_machine/record_space.h"

namespace quorate::group {

/// Two cursors over all records of a group's state at `index`. `store` reads their pages off the loop; the cursors must
/// not outlive it.
struct PinnedRecords {
  LogIndex index;
  std::shared_ptr<env::RecordCursor> first;
  std::shared_ptr<env::RecordCursor> second;  ///< a second cursor over the same records, for another pass
  env::RecordStore* store = nullptr;
};

class RecordPins {
 public:
  explicit RecordPins(env::RecordStore& store) : store_(store) {}

  void request_pin(LogIndex min_index, Callback<PinnedRecords> to) { waiting_.push_back({min_index, to}); }
  /// Passes a view to each waiting caller whose minimum index is at most `written`, the index up to which the records
  /// in `space` are complete.
  void serve(const RecordSpace& space, LogIndex written);
  void stop() { waiting_.clear(); }

 private:
  struct Waiting {
    LogIndex min_index;
    Callback<PinnedRecords> to;
  };

  env::RecordStore& store_;
  std::vector<Waiting> waiting_;
};

}  // namespace quorate::group
