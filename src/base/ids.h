#pragma once
// Strong identifiers: 64-bit numbers that do not mix with each other or with plain integers.
//
// Invariants: 1. zero is never the id of a real node, group, entry or write: it means "none".
//             2. ids are ordered and hashable, so they may key sorted containers.

#include <compare>
#include <cstdint>
#include <functional>

namespace quorate {

template <class Kind>
class StrongId {
 public:
  constexpr StrongId() = default;
  constexpr explicit StrongId(std::uint64_t value) : value_(value) {}

  [[nodiscard]] constexpr std::uint64_t value() const { return value_; }
  [[nodiscard]] constexpr bool is_none() const { return value_ == 0; }
  [[nodiscard]] constexpr StrongId next() const { return StrongId(value_ + 1); }
  /// The id before this one. For "none" (zero), the result is "none".
  [[nodiscard]] constexpr StrongId previous() const { return StrongId(value_ == 0 ? 0 : value_ - 1); }

  friend constexpr auto operator<=>(StrongId, StrongId) = default;

 private:
  std::uint64_t value_ = 0;
};

/// A member of the cluster (etcd's member id). Stable over restarts.
using NodeId = StrongId<struct NodeIdKind>;
/// A consensus group: one replicated log.
using GroupId = StrongId<struct GroupIdKind>;
/// An index into a group's log. Indexes are consecutive and start at 1.
using LogIndex = StrongId<struct LogIndexKind>;
/// Orders competing entries for one index: a term, an epoch or a ballot.
using Term = StrongId<struct TermKind>;
/// The sequence number of a replica's durable write. Consecutive within an incarnation.
using WriteSeq = StrongId<struct WriteSeqKind>;
/// Identifies a proposal or a read until it completes. The caller chooses it; it is unique per replica and incarnation.
using RequestId = StrongId<struct RequestIdKind>;
/// Identifies a cluster. A node refuses links from nodes with a different cluster id.
using ClusterId = StrongId<struct ClusterIdKind>;
/// Numbers the runs of a node's process. Each restart gets a higher number.
using Incarnation = StrongId<struct IncarnationKind>;
/// One version of a group's records in the record store. Installing a snapshot starts the next generation.
using Generation = StrongId<struct GenerationKind>;
/// Identifies a pending request to a service, so that the caller can abandon it.
using Ticket = std::uint64_t;

/// Identifies an entry: two entries with equal ids are the same entry.
struct EntryId {
  LogIndex index;
  Term term;
  friend constexpr auto operator<=>(const EntryId&, const EntryId&) = default;
};

}  // namespace quorate

template <class Kind>
struct std::hash<quorate::StrongId<Kind>> {
  std::size_t operator()(quorate::StrongId<Kind> id) const noexcept {
    // Fibonacci hashing: neighbouring ids land in distant buckets.
    return static_cast<std::size_t>(id.value() * 0x9E3779B97F4A7C15ULL);
  }
};
