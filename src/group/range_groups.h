#pragma once
// Ranges are the groups from 2^32 on. A node may have thousands of them, so the host treats them differently:
//
// - They share their limits: the log's tail, the time for execution, snapshots in progress, flushes of the engine.
// - They do not decide which nodes belong to the cluster. Each of their members is also in some other group.
// - An idle one keeps no buffers, and nobody measures the stages of its writes.

#include <cstdint>

#include "base/ids.h"

namespace quorate::group {

inline constexpr GroupId kFirstRangeGroup{std::uint64_t{1} << 32};

[[nodiscard]] constexpr bool is_range(GroupId group) { return group.value() >= kFirstRangeGroup.value(); }

}  // namespace quorate::group
