#include "group/retention/backup_holds.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::group {

BackupHolds::BackupHolds(ByteView stored, Instant now) {
  for (codec::Reader in(stored); in.ok() && !in.at_end();) {
    const GroupId group(in.varint());
    holds_[group].push_back({.repository = in.u32(), .began = now, .heard = now, .has_worked = true});
  }
}

void BackupHolds::note(GroupId group, const BackupProgress& progress, Instant now) {
  std::vector<Hold>& holds = holds_[group];
  auto own = std::ranges::find(holds, progress.backup, &Hold::backup);
  if (own == holds.end()) {
    make_room(holds);
    own = holds.insert(holds.end(), Hold{.backup = progress.backup, .began = now});
  }
  own->repository = progress.repository;
  own->archived = progress.archived;
  own->heard = now;
  if (progress.is_up_to_date) {
    own->has_worked = true;
    std::erase_if(holds, [&, began = own->began](const Hold& other) {
      return other.repository == progress.repository && now - std::max(other.heard, began) >= kTakeoverTime;
    });
  }
}

/// Neither failed attempts nor another repository's backups may displace a backup that waits for its repository.
void BackupHolds::make_room(std::vector<Hold>& holds) {
  const auto worth = [&holds](const Hold& hold) {
    return std::tuple(-std::ranges::count(holds, hold.repository, &Hold::repository), hold.has_worked, hold.heard);
  };
  if (holds.size() >= kMaxPerGroup) {
    holds.erase(std::ranges::min_element(holds, {}, worth));
  }
}

bool BackupHolds::expire(Instant now, Duration max_absence) {
  std::size_t ended = 0;
  for (auto& [group, holds] : holds_) {
    ended += std::erase_if(holds,
                           [&](const Hold& hold) { return now - hold.heard >= std::max(max_absence, kTakeoverTime); });
  }
  return ended > 0;
}

std::vector<LogHold> BackupHolds::of(GroupId group, Instant now) const {
  std::vector<LogHold> result;
  if (const auto found = holds_.find(group); found != holds_.end()) {
    for (const Hold& hold : found->second) {
      result.push_back({LogHold::Reader::backup, hold.archived, now - hold.heard});
    }
  }
  return result;
}

std::string BackupHolds::encode() const {
  codec::Writer out;
  for (const auto& [group, holds] : holds_) {
    std::set<std::uint32_t> repositories;
    for (const Hold& hold : holds) {
      repositories.insert(hold.repository);
    }
    for (const std::uint32_t repository : repositories) {
      out.varint(group.value());
      out.u32(repository);
    }
  }
  return out.take();
}

}  // namespace quorate::group
