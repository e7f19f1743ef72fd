#pragma once
// Holds the data that WAL recovery found for groups that currently have no replica on this node.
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

  /// Returns null if the log has no data for the group. The pointer is valid until this object is next modified.
  [[nodiscard]] wal::RecoveredGroup* find(GroupId group);
  /// Records that all of the group's data in the log was lost to disk damage.
  wal::RecoveredGroup& note_lost(GroupId group);
  /// Takes the group out of absent(), retired() and half_removed(), because it has a replica now or its removal has
  /// begun.
  void claim(GroupId group);
  void note_tombstone(wal::RecoveredGroup tombstone);
  /// Records that the group was removed. If it is added again, it starts as a new group.
  void note_removed(GroupId group);

  [[nodiscard]] const wal::Recovery& found() const { return found_; }
  [[nodiscard]] const std::set<GroupId>& absent() const { return absent_; }
  [[nodiscard]] const std::set<GroupId>& retired() const { return retired_; }
  /// The groups whose removal an earlier incarnation began but did not finish.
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
