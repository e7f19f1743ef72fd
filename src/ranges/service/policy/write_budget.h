#pragma once
// Chooses the budget of a transactional write (docs/internals/design/requests.md#the-budget-of-a-write).
//
// The write loads and rewrites records whose size the leader does not know. So the leader reserves a guess, and logs it
// as the budget. A write that exceeds it changes nothing, and is proposed again with more. Pure functions.

#include <algorithm>
#include <cstdint>

#include "ranges/mvcc/records.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

inline constexpr std::uint64_t kBudgetGrowthFactor = 8;

/// False if the write takes locks. The others end transactions or delete data, so they must get through.
[[nodiscard]] inline bool is_essential(const Request& write) {
  return write.transactional<mvcc::Prewrite>() == nullptr && write.transactional<mvcc::PessimisticLock>() == nullptr;
}

/// Enough to load and store an old and a new inline value for each key. 0 if the write needs no budget.
[[nodiscard]] inline std::uint64_t first_budget_bytes(const Request& write) {
  std::uint64_t bytes = 0;
  if (const auto* operation = std::get_if<mvcc::Operation>(&write.operation)) {
    for (const ByteView key : mvcc::keys_of(*operation)) {
      bytes += 4 * (mvcc::kMaxInlineBytes + 64) + 8 * key.size();
    }
  }
  return bytes == 0 ? 0 : bytes + (16U << 10);
}

struct BudgetLimits {
  std::uint64_t memory_bytes = 0;
  std::uint64_t disk_bytes = 0;  ///< only a part of the free space, because other nodes lead ranges too

  [[nodiscard]] std::uint64_t bytes() const { return std::min(memory_bytes, disk_bytes); }
};

/// The largest budget. An essential write gets enough memory to rewrite the largest lock, whatever the flag says.
[[nodiscard]] inline BudgetLimits budget_limits(const Request& write, std::uint64_t max_command_bytes,
                                                std::uint64_t free_disk_bytes) {
  return {std::max<std::uint64_t>(max_command_bytes, is_essential(write) ? 4 * kMaxWriteBytes : 1),
          std::max<std::uint64_t>(free_disk_bytes / (is_essential(write) ? 3 : 4), 1U << 20)};
}

/// Keeps the budgets of a node's unapplied writes near `limit`. Large writes leave room for small ones, and do not have
/// to wait until the node is idle.
[[nodiscard]] inline bool may_reserve(std::uint64_t bytes, std::uint64_t reserved_bytes, std::uint64_t limit) {
  return bytes == 0 || reserved_bytes + bytes <= limit + (bytes > limit / 16 ? limit / 4 : limit / 2);
}

}  // namespace quorate::ranges
