#pragma once
// The log's data for the groups that have no replica on this node.
//
// Invariant: a group is in at most one of absent(), retired() and half_removed(), and in none while it has a replica.
// Owned by the host's recovery, on the node's loop.

#include <cstddef>
#include <map>
#include <set>

#include "wal/log.h"

namespace quorate::group {

class LoggedGroups {
 public:
  explicit LoggedGroups(wal::Recovery found);

  /// Null if the log has nothing of the group. Valid until the next change of this object.
  [[nodiscard]] wal::RecoveredGroup* find(GroupId group);
  /// Records that the log has lost everything of the group.
  wal::RecoveredGroup& note_lost(GroupId group);
  /// A range is still being repaired after frames were lost before this start. Its children may have been lost with
  /// them.
  void note_earlier_damage() { found_.lost_frames = true; }
  /// The group has a replica now, or its removal has begun.
  void claim(GroupId group);
  void note_tombstone(wal::RecoveredGroup tombstone);
  /// If the group is added again, it starts as a new one.
  void note_removed(GroupId group);

  [[nodiscard]] const wal::Recovery& found() const { return found_; }
  [[nodiscard]] const std::set<GroupId>& absent() const { return absent_; }
  [[nodiscard]] const std::set<GroupId>& retired() const { return retired_; }
  /// An earlier incarnation has begun to remove these groups.
  [[nodiscard]] const std::set<GroupId>& half_removed() const { return half_removed_; }

 private:
  wal::RecoveredGroup& put(wal::RecoveredGroup group);

  wal::Recovery found_;
  std::map<GroupId, std::size_t> places_;  ///< positions in found_.groups
  std::set<GroupId> absent_;
  std::set<GroupId> retired_;
  std::set<GroupId> half_removed_;
};

}  // namespace quorate::group
