#pragma once
// The rule that paces all background work: it gets half of the CPU that is idle, and at least a floor, so that it
// always ends (docs/internals/design/storage.md#background-work).
//
// Pure functions. group/headroom_meter.h measures their input.

#include <cstddef>
#include <cstdint>
#include <limits>

#include "base/time.h"

namespace quorate::env {

/// The CPU that a node's clients have left free lately. The default paces nothing.
struct Headroom {
  bool has_clients = false;
  bool lacks_space = false;   ///< its disk or its memory is about to be full
  bool has_time_slot = true;  ///< see has_time_slot()
  double cores = 1;           ///< that the process may use
  double idle_cores = 0;      ///< of those
  double idle_loop = 0;       ///< the part of the time in which the loop does not run, from 0 to 1
};

enum class BackgroundWork : std::uint8_t {
  history_compaction,  ///< also the saving of the key index, which precedes it
  file_compaction,
  flush,
  upkeep,    ///< the scrubber, and the training of dictionaries
  scan,      ///< for a backup or a consistency check that someone waits for
  transfer,  ///< to a member that catches up
  repair,    ///< a transfer in a group that cannot lose another voter
};

/// The lowest floor, as a part of one core, or of the CPU limit if that is less.
inline constexpr double kMinShare = 1.0 / 16;
inline constexpr double kFullSpeed = std::numeric_limits<double>::infinity();
/// The urgency of work for which a client or an operator waits.
inline constexpr double kAwaited = 0.5;

/// The cores that `work` may use. `urgency` raises the floor of work that is behind: 0 or less changes nothing, and 1
/// or more gives kFullSpeed.
[[nodiscard]] double share_of(BackgroundWork work, const Headroom& headroom, double urgency = 0);

/// The pause after a slice that took `took`, so that a thread uses `share` of a core. At most half a second.
[[nodiscard]] Duration pause_after(Duration took, double share);

/// Members take turns with work that they can postpone, so that a quorum stays fast. `rank` is this member's position
/// among `members`, by id and from 0. The time slots follow the wall clock, so no member depends on another. Clocks
/// that differ only let slots overlap.
[[nodiscard]] bool has_time_slot(std::size_t rank, std::size_t members, WallTime now);

}  // namespace quorate::env
