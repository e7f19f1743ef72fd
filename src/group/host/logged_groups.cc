#include "group/host/logged_groups.h"

#include <utility>

#include "group/repair/damage_assessment.h"

namespace quorate::group {

LoggedGroups::LoggedGroups(wal::Recovery found) : found_(std::move(found)) {
  for (const wal::RecoveredGroup& one : found_.groups) {
    places_.emplace(one.group, places_.size());
    if (one.is_removed) {
      half_removed_.insert(one.group);
    } else if (is_tombstone(one)) {
      retired_.insert(one.group);
    } else {
      absent_.insert(one.group);
    }
  }
}

wal::RecoveredGroup* LoggedGroups::find(GroupId group) {
  const auto place = places_.find(group);
  return place == places_.end() ? nullptr : &found_.groups[place->second];
}

wal::RecoveredGroup& LoggedGroups::put(wal::RecoveredGroup group) {
  const auto [place, is_new] = places_.try_emplace(group.group, found_.groups.size());
  if (is_new) {
    return found_.groups.emplace_back(std::move(group));
  }
  return found_.groups[place->second] = std::move(group);
}

wal::RecoveredGroup& LoggedGroups::note_lost(GroupId group) {
  return put({.group = group, .log_lost = true, .state_lost = true});
}

void LoggedGroups::claim(GroupId group) {
  absent_.erase(group);
  retired_.erase(group);
  half_removed_.erase(group);
}

void LoggedGroups::note_tombstone(wal::RecoveredGroup tombstone) {
  claim(tombstone.group);
  retired_.insert(tombstone.group);
  put(std::move(tombstone));
}

void LoggedGroups::note_removed(GroupId group) {
  claim(group);
  if (found_.lost_frames) {
    // Remember that the group was removed. The log is damaged, so an unlisted group is assumed to have lost its data.
    put({.group = group, .is_removed = true});
    return;
  }
  if (const auto place = places_.extract(group)) {
    std::swap(found_.groups[place.mapped()], found_.groups.back());
    found_.groups.pop_back();
    if (place.mapped() < found_.groups.size()) {
      places_[found_.groups[place.mapped()].group] = place.mapped();
    }
  }
}

}  // namespace quorate::group
