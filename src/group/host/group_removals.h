#pragma once
// Deletes groups from this node's log and record store. The node may crash between any two steps.
//
//  log: records the removal, and the generation for a new group with this id  (a crash before: the group stays intact)
//    -> record store: all records are deleted, durably                      (a crash here: the next start continues)
//    -> log: forgets the group, unless its first frame was a tombstone
//    -> the replica is destroyed, and the caller is notified
//
// Invariants:
// 1. No record is deleted before the log has the removal durably.
// 2. The log forgets a group only when the record store has none of its records left.
// 3. A replica is destroyed only when it has no pending callbacks.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "group/host_context.h"
#include "group/replica/core_driver.h"

namespace quorate::group {

class GroupRemovals {
 public:
  explicit GroupRemovals(HostContext& node) : node_(node) {}

  /// Starts to remove a group. `replica` must be stopped, or null if this node had no replica. `next` is a generation
  /// above all that the group has used.
  void begin(GroupId group, std::unique_ptr<CoreDriver> replica, Generation next, Callback<> removed);
  /// Like begin(), but writes the operations in `tombstone` to the log, which keeps them after the removal.
  void retire(GroupId group, std::unique_ptr<CoreDriver> replica, std::vector<wal::LogOp> tombstone,
              Callback<> removed);
  /// Resumes a removal that the log recorded before this node started.
  void resume(GroupId group);
  /// Called when a log frame of the group has become durable.
  void on_durable(GroupId group);
  [[nodiscard]] bool contains(GroupId group) const { return removals_.contains(group); }
  /// Called when the node must stop. The next start finishes the removals in progress.
  void stop() { is_stopped_ = true; }

 private:
  struct Removal {
    std::unique_ptr<CoreDriver> replica;
    Callback<> removed;
    std::uint64_t removal_frame = 0;  ///< the log frame that records the removal; 0: that frame is durable
    bool leaves_tombstone = false;
  };

  void delete_records(GroupId group);
  void on_deleted(std::uint64_t group, Status flushed);
  void on_drained(std::uint64_t group);

  HostContext& node_;
  std::map<GroupId, Removal> removals_;
  bool is_stopped_ = false;
};

}  // namespace quorate::group
