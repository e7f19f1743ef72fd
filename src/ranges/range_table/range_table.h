#pragma once
// The table of all ranges and of the nodes that serve them. Every node has a full replica.
//
// A range's own log is authoritative. Its replicas report each new descriptor, so the range table may be slightly
// stale.
//
// Invariants:
//   1. Once the first range exists, each key has an entry: the last one that begins at or before it.
//   2. An entry is removed only if a later descriptor covers its first key. The range is then permanently recorded as
//      gone.
// A value; range_table_state_machine.h replicates it.

#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "ranges/range_table/transaction_state.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

/// Added to the version of a range that replaces a lost one. The lost range may have split without telling the range
/// table, and the new version must exceed the versions of those parts.
inline constexpr std::uint64_t kVersionsOfLostRange = 1U << 20;

struct NodeEntry {
  NodeId id{};
  std::string name{};
  std::string address{};  ///< HOST:PORT, for clients
  std::string zone{};
  std::string host{};
  bool is_draining = false;
  bool is_new = false;  ///< added after ranges existed, and has not yet reported that it has joined
  /// The node has seen a rollback of disks that may have torn transactions, and no operator has acknowledged that.
  bool has_seen_rollback = false;
  friend bool operator==(const NodeEntry&, const NodeEntry&) = default;
};

struct RangeEntry {
  Descriptor descriptor{};
  /// True if the range was not created by a split: it is the first range, or replaces a range that lost its majority.
  /// The voters of such a range create their replicas themselves. Cleared when the descriptor changes.
  bool is_bootstrapped = false;
  /// If unsafe recovery created this range, the id of the lost range that it replaces. The new range starts with a
  /// single voter, which initializes it from its newest local copies of the keys.
  RangeId replaced_range{};
};

struct RangeTable {
  RangeTable() = default;
  RangeTable(RangeTable&&) = default;  // move-only: in a copy, `by_id` would point into the original
  RangeTable& operator=(RangeTable&&) = default;

  std::map<std::string, RangeEntry, std::less<>> ranges;  ///< keyed by start key
  std::map<RangeId, const RangeEntry*> by_id;
  std::set<RangeId> gone;      ///< ranges that no longer exist: merged into a neighbour, or replaced
  std::set<RangeId> replaced;  ///< gone ranges that had lost their majority
  /// The histories of a range from which a merge or a recovery has copied its keys. Each is an encoded
  /// node::HeldHistory. They prove that its replicas may be erased once it is gone.
  std::map<RangeId, std::vector<std::string>> ends;
  std::map<NodeId, NodeEntry> nodes;
  RangeId next_id{};  ///< none until the first id is allocated
  /// A random number that is chosen with the first range. 0 if that happened before cluster version 4.
  std::uint64_t founding_id = 0;
  TransactionState transactions;  ///< empty in a raw key space

  /// The entry that should contain `key`; null before the first range exists. For a moment after a split, the entry may
  /// end at or before `key`.
  [[nodiscard]] const RangeEntry* find(ByteView key) const {
    const auto after = ranges.upper_bound(key);
    return after == ranges.begin() ? nullptr : &std::prev(after)->second;
  }
  [[nodiscard]] const RangeEntry* find(RangeId id) const {
    const auto found = by_id.find(id);
    return found == by_id.end() ? nullptr : found->second;
  }
  /// True if the keys after `range` have no entry: the range has split, and the child has not been reported yet.
  [[nodiscard]] bool has_gap_after(const Descriptor& range) const {
    return !range.end.empty() && find(range.end) == find(range.id);
  }
  /// True if `descriptor` is newer than the table's entry for that range, or describes a range that the table has never
  /// seen.
  [[nodiscard]] bool lacks(const Descriptor& descriptor) const {
    const RangeEntry* entry = find(descriptor.id);
    return entry == nullptr ? !gone.contains(descriptor.id) : descriptor.is_later_than(entry->descriptor);
  }
};

}  // namespace quorate::ranges
