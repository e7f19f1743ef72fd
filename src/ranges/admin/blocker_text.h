#pragma once
// Describes what blocks placement (placement/blockers.h), for `quorate range show` and the findings. Pure.

#include <string>
#include <string_view>

#include "ranges/placement/blockers.h"

namespace quorate::ranges {

/// The kinds of the findings about blockers begin with this, and end with the name of the cause.
inline constexpr std::string_view kBlockedFinding = "placement_blocked_";

/// The enumerators' names, for JSON; "unknown" for those of a later version.
[[nodiscard]] std::string_view name_of(Blocker::Goal goal);
[[nodiscard]] std::string_view name_of(Blocker::Cause cause);

/// Such as "cannot balance the replica counts: the disk is slow on n4". `nodes` are the names of the causing nodes.
[[nodiscard]] std::string blocker_text(Blocker::Goal goal, Blocker::Cause cause, const std::string& nodes);
[[nodiscard]] std::string_view advice_for(Blocker::Cause cause);

}  // namespace quorate::ranges
