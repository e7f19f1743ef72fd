#pragma once
// Ranges are the groups from 2^32 on. Use this file only to name or number them. For how a node treats a group, ask
// group_traits.h.

#include <cstdint>

#include "base/ids.h"

namespace quorate::group {

inline constexpr GroupId kFirstRangeGroup{std::uint64_t{1} << 32};

[[nodiscard]] constexpr bool is_range(GroupId group) { return group.value() >= kFirstRangeGroup.value(); }

}  // namespace quorate::group
