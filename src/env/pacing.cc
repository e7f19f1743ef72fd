#include "env/pacing.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::env {
namespace {

/// The other half is for bursts of requests, and for other background work.
constexpr double kPartOfIdleCpu = 0.5;
constexpr Duration kMaxBackgroundPause = std::chrono::milliseconds(500);
constexpr std::uint64_t kTimeSlotMs = 5000;
/// In a larger cluster several members share a time slot, so that none waits longer than 20 s.
constexpr std::size_t kMaxTimeSlots = 5;

struct WorkTraits {
  double floor = kMinShare;
  double loop_part = 0;  ///< about this part of its CPU time is spent on the loop
  bool can_wait = false;
  bool frees_space = false;
};

WorkTraits traits_of(BackgroundWork work) {
  switch (work) {
    case BackgroundWork::history_compaction: return {.loop_part = 1, .can_wait = true, .frees_space = true};
    case BackgroundWork::file_compaction: return {.can_wait = true, .frees_space = true};
    case BackgroundWork::flush: return {.floor = kAwaited, .frees_space = true};
    case BackgroundWork::upkeep: return {.can_wait = true};
    case BackgroundWork::scan:
      return {.floor = kAwaited, .loop_part = 0.5, .frees_space = true};  // it pins obsolete files
    case BackgroundWork::transfer: return {.loop_part = 0.25};
    case BackgroundWork::repair: return {.floor = 4 * kMinShare, .loop_part = 0.25};
  }
  QUORATE_UNREACHABLE("an unknown kind of background work");
}

}  // namespace

double share_of(BackgroundWork work, const Headroom& headroom, double urgency) {
  const WorkTraits traits = traits_of(work);
  const bool comes_first = urgency >= 1 || (traits.frees_space && headroom.lacks_space);
  if (comes_first || !headroom.has_clients) {
    return kFullSpeed;
  }
  const double floor = std::max(traits.floor, urgency) * std::min(headroom.cores, 1.0);
  if (traits.can_wait && !headroom.has_time_slot) {
    return floor;
  }
  double idle_cores = headroom.idle_cores;
  if (traits.loop_part > 0) {
    idle_cores = std::min(idle_cores, headroom.idle_loop / traits.loop_part);
  }
  return std::max(floor, kPartOfIdleCpu * idle_cores);
}

Duration pause_after(Duration took, double share) {
  QUORATE_ASSERT(share > 0, "all work has a floor");
  const double pause = static_cast<double>(took.count()) * (1 / share - 1);
  return Duration(static_cast<Duration::rep>(std::clamp(pause, 0.0, static_cast<double>(kMaxBackgroundPause.count()))));
}

bool has_time_slot(std::size_t rank, std::size_t members, WallTime now) {
  QUORATE_ASSERT(rank < members, "a member counts itself", rank, members);
  const std::size_t slots = std::min(members, kMaxTimeSlots);
  return static_cast<std::uint64_t>(now.unix_ms) / kTimeSlotMs % slots == rank % slots;
}

}  // namespace quorate::env
