#pragma once
// For unsafe recovery of a range that lost its majority: chooses the newest surviving copy of each of its keys.
//
// A copy may be in a replica of that range, or in a stale replica that has missed a split, a merge or a move.
// Plain value types and pure functions.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "ranges/store/descriptor.h"

namespace quorate::ranges {

/// An interval of keys that a replica has, or has had at some point of its log.
struct Copy {
  std::string start{};
  std::string end{};  ///< empty means unbounded
  NodeId node{};
  RangeId range{};  ///< the replica's range; none if no replica has these keys
  /// The range version of the replica. If it gains these keys only through a merge in its log, the version after that
  /// merge. A split in the log does not raise the version: it changes no key, and it may never have been committed.
  std::uint64_t version = 0;
  LogIndex applied{};
  EntryId last{};           ///< the last entry of the replica's log
  LogIndex until{};         ///< the last log index at which the replica has these keys
  bool is_damaged = false;  ///< the replica may lack entries that it has acknowledged, so its vote may not count
  std::string history{};    ///< the replica's log as an encoded node::HeldHistory; set only by a CopiesCall

  [[nodiscard]] bool contains(ByteView key) const { return key >= start && (end.empty() || key < end); }
  [[nodiscard]] bool overlaps(ByteView from, ByteView to) const {
    return (end.empty() || from < end) && (to.empty() || start < to);
  }
  friend bool operator==(const Copy&, const Copy&) = default;
};

/// Selects the newest of `copies` for each key from `start` to `end`. The result is sorted, and each copy is trimmed to
/// the keys for which it was selected. An empty `end` means unbounded.
[[nodiscard]] std::vector<Copy> newest_copies(std::span<const Copy> copies, ByteView start, ByteView end);

/// Encodes `copies` in the format described in docs/internals/formats/ranges.md.
[[nodiscard]] std::string encode_copies(std::span<const Copy> copies);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<std::vector<Copy>> decode_copies(ByteView bytes);

}  // namespace quorate::ranges
