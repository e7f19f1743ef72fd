#pragma once
// Decides which ranges `quorate range recover` recovers, and what each of them may lose.
//
// The command lists the suspects, gets a plan for each from a member (../service/unsafe_recovery.h), and keeps the
// plans that are needed. Values and pure functions.

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "ranges/admin/messages.h"

namespace quorate::ranges {

/// True if the range has no leader, or no majority.
[[nodiscard]] bool cannot_serve(const RangeReport& range);

/// Collects the ranges of one key space that cannot serve, or that are followed by a gap.
class SuspectRanges {
 public:
  /// `selected` has the ids of the ranges to consider; empty means all. It must outlive this object.
  explicit SuspectRanges(std::span<const std::uint64_t> selected) : selected_(selected) {}

  /// Call it for each range, in key order.
  void visit(const RangeReport& range);
  /// The suspects in key order. Call it once, after the last range.
  [[nodiscard]] std::vector<Descriptor> finish();

 private:
  void add(const Descriptor& range);

  std::span<const std::uint64_t> selected_;
  Descriptor left_;  ///< the last range that was visited
  std::vector<Descriptor> suspects_;
};

struct RangeRecovery {
  Descriptor named{};  ///< the lost range, or the one it was split from if the range table never learned of it
  RecoveryPlan plan{};

  /// For the operator: what is lost if the keys of `copy`, which is one of the plan's, continue from it.
  [[nodiscard]] std::string_view loss_of(const Copy& copy) const;
};

/// Drops the suspects that need no recovery, and those whose keys the plan of their left neighbour has.
/// `suspects` is sorted by key space, and then by key.
[[nodiscard]] std::vector<RangeRecovery> needed_recoveries(std::vector<RangeRecovery> suspects);

}  // namespace quorate::ranges
