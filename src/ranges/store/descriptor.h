#pragma once
// A range is an interval of keys with its own consensus group. Its descriptor holds its interval and its members.
//
// Invariants:
//   1. A range never changes its first key: the left part of a split keeps the id, and a merge grows the left range.
//   2. The version of the range that contains a given key increases with each split and each merge. So of two
//      descriptors that overlap, the one with the greater version is the later one.
// Plain value types.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace quorate::ranges {

/// Range ids increase and are never reused. TiKV's clients see a range id as the region id.
using RangeId = StrongId<struct RangeIdKind>;

/// The group ids of ranges are above this value.
inline constexpr std::uint64_t kRangeGroups = 1ULL << 32;
[[nodiscard]] constexpr GroupId group_of(RangeId range) { return GroupId(kRangeGroups + range.value()); }
/// The range whose consensus group is `group`. None if `group` is not a range's group.
[[nodiscard]] constexpr RangeId range_of(GroupId group) {
  return group.value() / kRangeGroups == 1 ? RangeId(group.value() - kRangeGroups) : RangeId();
}

/// A node may serve two key spaces. Each has its own range table and ranges. A range's id identifies its key space.
enum class KeySpaceKind : std::uint8_t { raw, transactional };

/// The range ids of a key space: [first, end).
struct RangeIds {
  RangeId first;
  RangeId end;
};
[[nodiscard]] constexpr RangeIds ids_of(KeySpaceKind kind) {
  constexpr RangeId kFirstTransactional{1'000'000'001};
  return kind == KeySpaceKind::raw ? RangeIds{RangeId(1), kFirstTransactional}
                                   : RangeIds{kFirstTransactional, RangeId(kRangeGroups)};
}
[[nodiscard]] constexpr KeySpaceKind kind_of(RangeId range) {
  return range < ids_of(KeySpaceKind::raw).end ? KeySpaceKind::raw : KeySpaceKind::transactional;
}

struct Descriptor {
  RangeId id{};
  std::string start{};  ///< the first key
  std::string end{};    ///< the first key after the range; empty means unbounded
  std::uint64_t version = 0;
  std::vector<NodeId> voters{};    ///< ascending; during a joint change, the old and the new voters
  std::vector<NodeId> learners{};  ///< sorted by id
  bool is_joint = false;
  LogIndex members_index{};      ///< index of the log entry that set the members; 1 for the initial members
  bool is_manual_split = false;  ///< created by a manual split, so never merged into its left neighbour automatically

  [[nodiscard]] bool contains(ByteView key) const { return key >= start && (end.empty() || key < end); }
  [[nodiscard]] bool has_voter(NodeId node) const;
  [[nodiscard]] bool has_member(NodeId node) const;
  /// True if no membership change is in progress.
  [[nodiscard]] bool is_steady() const { return learners.empty() && !is_joint; }
  /// True if this descriptor is newer than `other`, which must describe the same range.
  [[nodiscard]] bool is_later_than(const Descriptor& other) const {
    return version > other.version || members_index > other.members_index;
  }
  friend bool operator==(const Descriptor&, const Descriptor&) = default;
};

}  // namespace quorate::ranges
