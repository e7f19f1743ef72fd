#pragma once
// Everything of a range but its keys, and the rule for which requests a range in that state takes.
//
// Values.

#include <cstdint>
#include <optional>
#include <string>

#include "ranges/mvcc/gc_state.h"
#include "ranges/store/descriptor.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

/// The part of a range's state that changes with each write. A put does not read the old value, so these are estimates.
struct RangeEstimates {
  /// Keys and values: the last measurement plus all that was put since. A split divides it evenly.
  std::uint64_t size_bytes = 0;
  /// About how far `size_bytes` may be wrong. Puts, erasures and splits raise it, a measurement lowers it.
  std::uint64_t changed_bytes = 0;
  /// The earliest expiry of a key as Unix time, rounded up; that key may be gone by now. 0: none expires.
  std::int64_t next_expiry_s = 0;
  /// Like `next_expiry_s`, for the keys that were put since the last measurement. A scan under way may miss them.
  std::int64_t recent_expiry_s = 0;
  std::uint64_t pair_bytes = 0;    ///< moving average of the pairs that were put: the guess for an erased one
  std::uint64_t measurements = 0;  ///< how many were executed
  mvcc::GcState gc_state{};         ///< only in a transactional range
};

/// Equal on all replicas at equal indexes.
struct RangeState : RangeEstimates {
  Descriptor descriptor{};  ///< its id is none while the replica is blank
  /// The range is the source of this merge, and sealed; or its target, and reserved.
  std::optional<Merge> merge{};
  std::string absorbed_to{};  ///< while reserved: the `from` of the next Absorb; at first Merge::source_start

  [[nodiscard]] bool is_uninitialized() const { return descriptor.id.is_none(); }
  [[nodiscard]] bool is_sealed() const { return merge && merge->source == descriptor.id; }
  [[nodiscard]] bool is_reserved() const { return merge && merge->target == descriptor.id; }

  /// The reply to a request that is invalid, was made for another version, has a key outside, or meets a seal.
  [[nodiscard]] std::optional<Reply> refusal_of(const Request& request) const;
  /// A reply that has the descriptor.
  [[nodiscard]] Reply reply_with(ReplyCode code) const { return {.code = code, .ranges = {descriptor}}; }
};

/// The earlier of two times of expiry, where 0 means never.
[[nodiscard]] constexpr std::int64_t earlier_expiry(std::int64_t a, std::int64_t b) {
  return a == 0 || (b != 0 && b < a) ? b : a;
}

}  // namespace quorate::ranges
