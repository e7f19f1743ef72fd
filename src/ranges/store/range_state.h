#pragma once
// A range's state apart from its keys, and the checks that decide whether it accepts a request.
//
// Plain value types.

#include <cstdint>
#include <optional>
#include <string>

#include "ranges/mvcc/gc_state.h"
#include "ranges/store/descriptor.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

/// The part of a range's state that changes with each write. A put does not read the old value, so these are estimates.
struct RangeEstimates {
  /// Size of keys and values: the last measurement plus all puts since then. A split divides it evenly.
  std::uint64_t size_bytes = 0;
  /// Approximate error bound of `size_bytes`. Puts, erasures and splits raise it, a measurement lowers it.
  std::uint64_t changed_bytes = 0;
  /// The earliest expiry of a key as Unix time, rounded up; that key may no longer exist. 0 if no key expires.
  std::int64_t next_expiry_s = 0;
  /// Like `next_expiry_s`, but only for the keys that were put since the last scan's result was applied. Tracked
  /// separately because a scan that is already running may not see those keys.
  std::int64_t recent_expiry_s = 0;
  std::uint64_t pair_bytes = 0;    ///< moving average of put sizes; used as the estimated size of a pair that is erased
  std::uint64_t measurements = 0;  ///< number of measurements applied
  mvcc::GcState gc_state{};        ///< only in a transactional range
};

/// The replicated state of a range: identical on all replicas at the same applied index.
struct RangeState : RangeEstimates {
  Descriptor descriptor{};  ///< its id is none while the replica is uninitialized
  /// The merge in progress. Its source range is sealed, and its target range is reserved.
  std::optional<Merge> merge{};
  /// While the range is reserved for a merge: the `from` key that the next Absorb must have. Starts at
  /// Merge::source_start.
  std::string absorbed_to{};

  [[nodiscard]] bool is_uninitialized() const { return descriptor.id.is_none(); }
  [[nodiscard]] bool is_sealed() const { return merge && merge->source == descriptor.id; }
  [[nodiscard]] bool is_reserved() const { return merge && merge->target == descriptor.id; }

  /// Returns an error reply if the request is invalid, names another range version or has a key outside the range, or
  /// if the range is sealed for a merge.
  [[nodiscard]] std::optional<Reply> refusal_of(const Request& request) const;
  /// A reply that carries the descriptor.
  [[nodiscard]] Reply reply_with(ReplyCode code) const { return {.code = code, .ranges = {descriptor}}; }
};

/// The earlier of two expiry times, where 0 means never.
[[nodiscard]] constexpr std::int64_t earlier_expiry(std::int64_t a, std::int64_t b) {
  return a == 0 || (b != 0 && b < a) ? b : a;
}

}  // namespace quorate::ranges
