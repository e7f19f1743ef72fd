#include "node/memory_plan.h"

#include <algorithm>

#include "group/retention/log_retention.h"

namespace quorate::node {
namespace {

/// The active memtable, and those that may await a flush.
constexpr std::uint64_t kPlannedMemtables = 5;

std::uint64_t left_of(std::uint64_t bytes, std::uint64_t taken) { return bytes - std::min(bytes, taken); }

std::uint64_t free_for_clients(const MemoryPlan& plan, const MemoryReading& reading) {
  if (plan.limit_bytes == 0) {
    return reading.machine_bytes / 4;
  }
  // The plan does not know everything: fragmentation, the indexes of table files, the replicas of ranges. The last
  // 3/16 are for the code, for the kernel, and for growth until the next reading.
  const std::uint64_t measured =
      left_of(plan.limit_bytes / 16 * 13, left_of(reading.resident_bytes, reading.client_bytes));
  return std::min(left_of(plan.pool_bytes(), reading.data_bytes), measured);
}

}  // namespace

std::uint64_t MemoryPlan::cache_bytes() const {
  return block_cache_bytes + record_cache_bytes + log_cache_bytes + log_entries * group::kMemoryPerEntryBytes;
}

std::uint64_t MemoryPlan::reserve_bytes() const {
  // A write is in memory as an entry and as a record. Entries may use a quarter of a peer's queue.
  const std::uint64_t write_bytes = kPlannedMemtables * memtable_bytes + 2 * in_flight_bytes + peer_queue_bytes / 4;
  const std::uint64_t deletion_and_snapshot_bytes = limit_bytes / 16;
  return write_bytes + deletion_and_snapshot_bytes;
}

std::uint64_t MemoryPlan::pool_bytes() const {
  return std::max(left_of(limit_bytes, kProcessBytes + cache_bytes() + reserve_bytes()),
                  max_data_bytes + min_client_bytes);
}

MemoryPlan plan_memory(std::uint64_t limit_bytes) {
  const std::uint64_t whole = limit_bytes == 0 ? UINT64_MAX : std::max(limit_bytes, kMinPlannedBytes);
  const auto share = [whole](std::uint64_t divisor, std::uint64_t max_mib) {
    return std::min(whole / divisor, max_mib << 20);
  };
  return {.limit_bytes = limit_bytes,
          .block_cache_bytes = share(32, 256),
          .record_cache_bytes = share(16, 96),
          .log_cache_bytes = share(32, 64),
          .log_entries = std::min<std::uint64_t>(whole / 32 / group::kMemoryPerEntryBytes, 1'000'000),
          .memtable_bytes = share(64, 64),
          .in_flight_bytes = share(32, 64),
          .peer_queue_bytes = share(8, 64),
          .max_data_bytes = limit_bytes - std::min(limit_bytes / 32 * 19, limit_bytes / 4 + (std::uint64_t{2} << 30)),
          .min_client_bytes = share(8, 1024),
          .request_bytes = share(8, 256)};
}

PoolShares divide_pool(const MemoryPlan& plan, const MemoryReading& reading,
                       std::optional<std::uint64_t> fixed_client_bytes) {
  // Lasting things may take 3/4 of the clients' limit. Anything above that is a burst of requests.
  const std::uint64_t lasting_bytes = std::min(reading.kept_bytes, reading.client_limit_bytes / 4 * 3);
  const std::uint64_t client_bytes =
      std::max({free_for_clients(plan, reading), plan.min_client_bytes, lasting_bytes / 3 * 4});
  const std::uint64_t room_for_data = left_of(plan.pool_bytes(), lasting_bytes + lasting_bytes / 8);
  return {.client_limit_bytes = fixed_client_bytes.value_or(client_bytes),
          .lent_bytes = left_of(plan.max_data_bytes, room_for_data)};
}

}  // namespace quorate::node
