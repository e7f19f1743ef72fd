#pragma once
// Decides the TTL that a lease gets, in seconds. The store rejects a TTL above etcd::store::kMaxLeaseTtl. Pure.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "consensus/contract/core.h"
#include "etcd/service/kv_config.h"

namespace quorate::etcd {

/// etcd's minimum lease TTL: the time that a leader failover may take, rounded up to seconds.
[[nodiscard]] inline std::int64_t min_lease_ttl(const consensus::CoreConfig& timing) {
  const std::int64_t election_ticks = timing.election_timeout / timing.heartbeat_interval;
  return std::chrono::ceil<std::chrono::seconds>(3 * election_ticks / 2 * timing.heartbeat_interval).count();
}

[[nodiscard]] inline std::int64_t granted_lease_ttl(const KvConfig& config, std::int64_t requested_ttl) {
  return std::max(requested_ttl, config.min_lease_ttl);
}

}  // namespace quorate::etcd
