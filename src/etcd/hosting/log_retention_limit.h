#pragma once
// Decides how many bytes of log are retained for slow members. A member that is further behind gets a snapshot.

#include <algorithm>
#include <cstdint>

namespace quorate::etcd {

inline constexpr std::uint64_t kMinCatchUpBytes = 512ULL << 20;
inline constexpr std::uint64_t kCatchUpBytesWithoutQuota = 8ULL << 30;

/// The limit follows the storage quota. `quota_bytes` is 0 if the quota is disabled.
[[nodiscard]] inline std::uint64_t log_retention_limit(std::uint64_t quota_bytes) {
  return quota_bytes == 0 ? kCatchUpBytesWithoutQuota : std::max(quota_bytes, kMinCatchUpBytes);
}

}  // namespace quorate::etcd
