#pragma once
// The timestamps of transactions, in TiKV's format: Unix time in milliseconds, then an 18-bit counter.
//
// Plain value types.

#include <cstdint>

namespace quorate::ranges::mvcc {

/// A transaction timestamp; 0 means none.
using Timestamp = std::uint64_t;

/// A read at this timestamp gets the newest committed versions. It is never a start or a commit timestamp.
inline constexpr Timestamp kLatest = UINT64_MAX;
inline constexpr int kLogicalBits = 18;

[[nodiscard]] constexpr std::uint64_t physical_ms_of(Timestamp ts) { return ts >> kLogicalBits; }
[[nodiscard]] constexpr std::uint64_t logical_of(Timestamp ts) { return ts & ((1ULL << kLogicalBits) - 1); }
/// The first timestamp in the millisecond `unix_ms`.
[[nodiscard]] constexpr Timestamp timestamp_at(std::uint64_t unix_ms) { return unix_ms << kLogicalBits; }

/// The earlier of two timestamps, where 0 means none.
[[nodiscard]] constexpr Timestamp earlier_of(Timestamp a, Timestamp b) { return a == 0 || (b != 0 && b < a) ? b : a; }

}  // namespace quorate::ranges::mvcc
