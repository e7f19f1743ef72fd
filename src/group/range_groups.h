#pragma once
// Ranges are the groups from 2^32 on. A node may have thousands of them, so the host treats them differently:
//
// - They share their limits: the log's tail, the apply time budget, snapshots in progress, flushes of the engine.
// - They do not decide which nodes belong to the cluster. Each of their members is also in some other group.
// - An idle range keeps no buffers, and the stages of a range's writes are not measured.

#include <cstdint>

#include "base/ids.h"

namespace quorate::group {

inline constexpr GroupId kFirstRangeGroup{std::uint64_t{1} << 32};

[[nodiscard]] constexpr bool is_range(GroupId group) { return group.value() >= kFirstRangeGroup.value(); }

}  // namespace quorate::group
