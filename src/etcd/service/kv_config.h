#pragma once
// Settings of the key-value service of one group.

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/cost_meter.h"
#include "service/service_config.h"

namespace quorate::etcd {

struct KvConfig : service::ServiceConfig {
  std::uint32_t max_txn_ops = 128;
  std::uint64_t quota_bytes = 2ULL << 30;  ///< 0 disables the quota
  std::int64_t min_lease_ttl = 2;          ///< seconds; the leader raises shorter TTLs to this
  Duration progress_interval = std::chrono::minutes(10);
  Duration auth_token_ttl = std::chrono::minutes(5);  ///< how long an unused simple token stays valid
  /// After building this many bytes of responses, reads wait for the next loop iteration. At least 1.
  std::size_t read_burst_bytes = 8U << 20;
  /// The history that a watcher reads at once. A larger revision is delivered in parts. At least 1.
  std::size_t watch_slice_bytes = 1U << 20;
  /// While this node leads, it logs this budget with each transaction.
  Cost command_budget = kDefaultCommandBudget;
};

}  // namespace quorate::etcd
