#include "wal/damaged_groups.h"

#include <utility>

namespace quorate::wal {
namespace {

/// The latest entry that the group is known to have had: the highest term, then the highest index.
EntryId latest_of(const RecoveredGroup& group) {
  EntryId latest = group.discarded;
  for (const LogEntry& entry : group.entries) {
    if (std::pair(entry.id.term, entry.id.index) > std::pair(latest.term, latest.index)) {
      latest = entry.id;
    }
  }
  return latest;
}

}  // namespace

std::vector<RecoveredGroup> LogDamage::recovered_groups(const LogTable& index) const {
  std::vector<RecoveredGroup> groups = index.recovered();
  const bool all_whole = !lost_frames();
  for (RecoveredGroup& group : groups) {
    const LogTable::Rewritten whole =
        all_whole ? LogTable::Rewritten{true, true} : index.rewritten_since(group.group, serial_after_loss_);
    group.state_lost = !whole.state;
    group.log_lost |= !whole.log;
    if (group.log_lost) {
      group.is_removed = false;  // the group may have been recreated in the unreadable part of the log
      group.lost_end = latest_of(group);
      group.entries.clear();
      group.unreadable.clear();
    }
  }
  return groups;
}

}  // namespace quorate::wal
