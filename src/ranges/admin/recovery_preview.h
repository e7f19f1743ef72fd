#pragma once
// Shows what a recovery will keep, while the range table has no leader and so no member can plan one
// (../service/unsafe_recovery.h). It chooses among the same copies, but ignores splits and merges that no survivor has
// applied yet. A pure function.

#include <optional>
#include <span>

#include "ranges/service/key_space.h"

namespace quorate::ranges {

/// Returns nullopt if a majority of the range's voters is among `survivors`. `copies` are those of all survivors.
[[nodiscard]] std::optional<RecoveryPlan> preview_recovery(const Descriptor& range, std::span<const NodeId> survivors,
                                                           std::span<const Copy> copies);

}  // namespace quorate::ranges
