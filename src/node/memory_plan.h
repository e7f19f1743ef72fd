#pragma once
// Divides a node's memory limit (docs/internals/design/overload.md#the-memory-plan).
//
//   | process | caches | reserve | stored data ->      free      <- clients |
//
// The first three parts are fixed. Stored data and clients share the rest, the pool.
// Invariants:
//   1. From kMinPlannedBytes on, the fixed parts and the pool add up to the limit.
//   2. Data cannot take the clients' minimum, and clients alone cannot stop data from growing.
//   3. Memory that clients keep is never taken back. Data stops growing instead.
// Value types and pure functions.

#include <cstdint>
#include <optional>

namespace quorate::node {

/// A lower limit gets the fixed parts of this one, because the largest request must fit into them.
inline constexpr std::uint64_t kMinPlannedBytes = 256U << 20;

struct MemoryPlan {
  /// Code, stacks, and the heap of an idle node.
  static constexpr std::uint64_t kProcessBytes = 12U << 20;

  std::uint64_t limit_bytes = 0;  ///< 0: there is no limit, and so no pool

  std::uint64_t block_cache_bytes = 0;
  std::uint64_t record_cache_bytes = 0;
  std::uint64_t log_cache_bytes = 0;
  std::uint64_t log_entries = 0;  ///< the entries that the log may retain, because each has a slot in memory

  std::uint64_t memtable_bytes = 0;
  std::uint64_t in_flight_bytes = 0;  ///< limits the entries that are not committed, and those that are not synced
  std::uint64_t peer_queue_bytes = 0;

  std::uint64_t max_data_bytes = 0;  ///< 0: no limit
  std::uint64_t min_client_bytes = 0;
  std::uint64_t request_bytes = 0;  ///< limits the pending requests, and the copies that one command makes

  [[nodiscard]] std::uint64_t cache_bytes() const;
  /// For work that cannot be refused: committed writes, deletions and snapshots.
  [[nodiscard]] std::uint64_t reserve_bytes() const;
  [[nodiscard]] std::uint64_t pool_bytes() const;
};

[[nodiscard]] MemoryPlan plan_memory(std::uint64_t limit_bytes);

struct MemoryReading {
  std::uint64_t data_bytes = 0;
  std::uint64_t client_bytes = 0;
  std::uint64_t kept_bytes = 0;  ///< the part of `client_bytes` that does not drain, such as connections and watches
  std::uint64_t client_limit_bytes = 0;  ///< the limit so far
  std::uint64_t resident_bytes = 0;      ///< the process's anonymous memory; 0: unknown
  std::uint64_t machine_bytes = 0;       ///< the physical memory; 0: unknown
};

struct PoolShares {
  std::uint64_t client_limit_bytes = 0;
  std::uint64_t lent_bytes = 0;  ///< the part of MemoryPlan::max_data_bytes that clients occupy
};

/// Divides the pool for the moment. `fixed_client_bytes`: the operator's limit for clients.
[[nodiscard]] PoolShares divide_pool(const MemoryPlan& plan, const MemoryReading& reading,
                                     std::optional<std::uint64_t> fixed_client_bytes = std::nullopt);

}  // namespace quorate::node
