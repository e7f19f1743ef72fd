#pragma once
// Counts what a request does, and compares it with a budget (docs/internals/design/requests.md#the-budget-of-a-write).
//
// If a meter decides the result of a committed command, all replicas must agree:
//   1. Its budget comes from the log.
//   2. Its charges depend only on the replicated state, not on caches, slices or the progress of a compaction.
//   3. Its charges are part of the format. Changing one needs a new version (version.h).

#include <algorithm>
#include <cstdint>

namespace quorate {

struct Cost {
  std::uint64_t work = 0;   ///< one unit is a visit of one key in memory
  std::uint64_t bytes = 0;  ///< bytes that are held or stored, beyond those of the request itself
  friend bool operator==(const Cost&, const Cost&) = default;
};

/// Reading or copying this many bytes is one unit of Cost::work.
inline constexpr std::uint64_t kBytesPerWork = 64;
/// The Cost::work of reading a stored record, apart from its bytes.
inline constexpr std::uint64_t kWorkOfRead = 16;
inline constexpr Cost kUnlimitedCost{UINT64_MAX, UINT64_MAX};
inline constexpr Cost kDefaultCommandBudget{.work = 32U << 20, .bytes = 256U << 20};

class CostMeter {
 public:
  explicit CostMeter(Cost budget = kUnlimitedCost) : budget_(budget) {}

  void charge(Cost cost) { used_ = {used_.work + cost.work, used_.bytes + cost.bytes}; }
  [[nodiscard]] Cost used() const { return used_; }
  /// True if the budget is exceeded, or would be after a charge of `more`.
  [[nodiscard]] bool is_exceeded(Cost more = {}) const {
    return used_.work + more.work > budget_.work || used_.bytes + more.bytes > budget_.bytes;
  }

 private:
  Cost budget_;
  Cost used_;
};

/// A budget in the upper 56 bits of a number, rounded up to multiples of 1,024. The lowest byte is left to the service.
struct PackedBudget {
  static constexpr std::uint64_t kUnit = 1024;
  static constexpr std::uint64_t kMaxUnits = (1U << 28) - 1;

  /// Both parts of `budget` must be at least 1.
  [[nodiscard]] static constexpr std::uint64_t pack(Cost budget) {
    const auto units = [](std::uint64_t amount) { return std::min((amount - 1) / kUnit + 1, kMaxUnits); };
    return units(budget.bytes) << 36 | units(budget.work) << 8;
  }
  /// kUnlimitedCost if `packed` has no budget.
  [[nodiscard]] static constexpr Cost unpack(std::uint64_t packed) {
    return packed >> 8 == 0 ? kUnlimitedCost : Cost{(packed >> 8 & kMaxUnits) * kUnit, (packed >> 36) * kUnit};
  }
};

}  // namespace quorate
