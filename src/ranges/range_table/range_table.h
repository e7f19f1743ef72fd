#pragma once
// The table of all ranges and of the nodes that serve them. Every node has all of it.
//
// A range's own log is the truth about it. Its replicas report each new descriptor, so the directory may be a little
// older. Invariants:
//   1. Once the first range exists, each key has an entry: the last one that begins at or before it.
//   2. An entry leaves only if a later descriptor has its first key. The range is then gone for ever, and noted as
//   such.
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

struct NodeEntry {
  NodeId id{};
  std::string name{};
  std::string address{};  ///< HOST:PORT, for clients
  std::string zone{};
  std::string host{};
  bool is_draining = false;
  bool is_new = false;  ///< it came when ranges existed, and has not said yet that it has joined
  friend bool operator==(const NodeEntry&, const NodeEntry&) = default;
};

struct RangeEntry {
  Descriptor descriptor{};
  /// True for a range that the directory itself has founded, until its descriptor changes: the first range, or one that
  /// replaces a range without a majority. Its voters give birth to it themselves.
  bool is_bootstrapped = false;
  RangeId replaced_range{};  ///< if founded: the replaced range. The only voter takes its newest copies of the keys
};

struct RangeTable {
  RangeTable() = default;
  RangeTable(RangeTable&&) = default;  // a copy would point into the original
  RangeTable& operator=(RangeTable&&) = default;

  std::map<std::string, RangeEntry, std::less<>> ranges;  ///< by their first keys
  std::map<RangeId, const RangeEntry*> by_id;
  std::set<RangeId> gone;      ///< merged into a neighbour, or replaced
  std::set<RangeId> replaced;  ///< those that had lost their majority
  std::map<NodeId, NodeEntry> nodes;
  RangeId next_id{};              ///< none until the first id is taken
  TransactionState transactions;  ///< empty in a raw key space

  /// Null before the first range exists. For a moment after a split, the entry may end at or before `key`.
  [[nodiscard]] const RangeEntry* find(ByteView key) const {
    const auto after = ranges.upper_bound(key);
    return after == ranges.begin() ? nullptr : &std::prev(after)->second;
  }
  [[nodiscard]] const RangeEntry* find(RangeId id) const {
    const auto found = by_id.find(id);
    return found == by_id.end() ? nullptr : found->second;
  }
  /// True if the keys after `range` have no entry: the range has split, and the child is not reported.
  [[nodiscard]] bool has_gap_after(const Descriptor& range) const {
    return !range.end.empty() && find(range.end) == find(range.id);
  }
  /// True if it would learn something from `descriptor`.
  [[nodiscard]] bool lacks(const Descriptor& descriptor) const {
    const RangeEntry* entry = find(descriptor.id);
    return entry == nullptr ? !gone.contains(descriptor.id) : descriptor.is_later_than(entry->descriptor);
  }
};

}  // namespace quorate::ranges
