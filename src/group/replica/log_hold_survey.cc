#include "group/replica/log_hold_survey.h"

#include <algorithm>
#include <optional>

#include "group/conditions/condition_monitor.h"

namespace quorate::group {

LogIndex LogHoldSurvey::discardable(const StateMachine& state_machine, bool is_in_files) const {
  std::vector<LogHold> holds = node_.owner.poll_backup_holds(group_);
  for (LogHold& hold : holds) {
    if (!hold.after.is_none() && hold.after < log_.discarded().index) {
      hold.absence = Duration::max();  // this log can no longer continue the backup
    }
  }
  add_follower_holds(core_.status(), holds);
  LogUsage usage = node_.owner.log_usage();
  if (is_in_files && usage.has_low_space) {
    fit_to_files(state_machine.snapshot_bytes(), holds, usage);
  }
  LogIndex target(UINT64_MAX);
  for (const LogHold& hold : holds) {
    if (hold.after < target) {
      const LogSize size = retained_for(hold, limits_.retention, usage, state_machine.snapshot_bytes());
      const LogIndex released =
          size == LogSize() ? LogIndex() : node_.log.tail_begin(group_, size.entries, size.bytes).previous();
      target = std::min(target, std::max(hold.after, released));
    }
  }
  return target;
}

/// A state in files may fill most of the disk. A member then has no room for a snapshot beside its own state, so the
/// log is its only way to catch up, and is kept until the reserve is near. A member that already needs a snapshot may
/// wait long for that room, and must not fill the other disks meanwhile.
void LogHoldSurvey::fit_to_files(std::uint64_t state_bytes, std::vector<LogHold>& holds, LogUsage& usage) const {
  const auto has_lost_log = [this](const LogHold& hold) { return hold.after < log_.discarded().index; };
  for (LogHold& hold : holds) {
    if (hold.reader != LogHold::Reader::backup && has_lost_log(hold)) {
      hold = {LogHold::Reader::absent_follower, hold.after, Duration::max()};
    }
  }
  const bool fits_twice = node_.conditions == nullptr || node_.conditions->missing_for_own_copy(0, state_bytes) == 0;
  usage.has_low_space = fits_twice || !node_.conditions->is_clear_of_reserve();
}

/// A short outage must not cost a member on a slow link another snapshot. So the log waits for it as long as its last
/// snapshot took.
bool LogHoldSurvey::counts_as_connected(NodeId node) const {
  return node_.is_linked(node) ||
         node_.owner.absence_of(node) < std::min(sender_.last_delivery_time(node), limits_.snapshots.max_pause());
}

/// Only the leader knows the progress of each member. The others know the lowest match index, and attribute it to an
/// absent member if there is one.
void LogHoldSurvey::add_follower_holds(const consensus::CoreStatus& status, std::vector<LogHold>& holds) const {
  std::optional<Duration> absence;
  for (const NodeId node : status.membership.all_nodes()) {
    if (node != self_ && !node_.is_linked(node)) {
      absence = std::min(absence.value_or(Duration::max()), node_.owner.absence_of(node));
    }
  }
  const std::vector<consensus::MemberProgress> members = core_.progress();
  for (const consensus::MemberProgress& member : members) {
    if (counts_as_connected(member.node) && !sender_.index_for(member.node)) {
      // A new member may be below the minimum match index. If it is catching up from the log, it must be able to
      // finish.
      const bool uses_log = !member.settled.is_none() && member.settled >= log_.discarded().index;
      holds.push_back({LogHold::Reader::connected_follower,
                       uses_log ? member.settled : std::max(member.settled, status.min_match)});
    }
  }
  if (members.empty() && !absence) {
    holds.push_back({LogHold::Reader::connected_follower, status.min_match});
  }
  if (const std::optional<LogIndex> snapshot = sender_.oldest()) {
    holds.push_back({LogHold::Reader::connected_follower, *snapshot});
  }
  holds.push_back({LogHold::Reader::absent_follower, status.min_match, absence.value_or(Duration::max())});
}

}  // namespace quorate::group
