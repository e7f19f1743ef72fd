#pragma once
// The commands of the range table. All are idempotent. Layout: docs/internals/formats/ranges.md.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/version.h"
#include "ranges/range_table/range_table.h"

namespace quorate::ranges {

/// A node registers its name, address and labels on every start. The flags of its NodeEntry are preserved.
struct RegisterNode {
  NodeEntry node{};
  bool has_joined = false;  ///< clears NodeEntry::is_new
};
struct SetDraining {
  NodeId node{};
  bool is_draining = false;
};
/// Creates the first range, which covers all keys, unless a range exists.
struct BootstrapFirstRange {
  std::vector<NodeId> voters{};   ///< the range's initial voters, sorted by id
  std::uint64_t founding_id = 0;  ///< see RangeTable::founding_id
};
struct ReportDescriptors {
  std::vector<Descriptor> ranges{};
};
/// Allocates `count` consecutive range ids. The result is the first one.
struct AllocateIds {
  std::uint64_t count = 0;
};
/// Part of a ReplaceRange: the lost range's keys from `start` onward go to a separate new range, on `node`.
struct Replacement {
  std::string start{};
  NodeId node{};
};
/// Replaces the range `lost` with a new range whose only replica is on `survivor`. Does nothing if the range table has
/// a later descriptor than `lost`. The result is the id of the new range.
struct ReplaceRange {
  Descriptor lost{};
  NodeId survivor{};
  std::vector<Replacement> further{};  ///< more new ranges, for the later keys of `lost`; sorted by start key
};
/// Creates a range on one node for the keys between `left` and the next entry of the range table. Unsafe recovery needs
/// this if a range was split off and then lost before the table learned of it. Does nothing if the table has a later
/// descriptor than `left`. The result is the id of the new range.
struct FillGap {
  Descriptor left{};
  NodeId node{};
  std::vector<Replacement> further{};  ///< more ranges to create, if the keys survive on several nodes; in key order
};
/// Adds `history` to RangeTable::ends.
struct RecordEnd {
  RangeId range{};
  std::string history{};
};
/// Sets NodeEntry::has_seen_rollback of `node`. If `node` is none, clears it for all nodes. It needs no cluster
/// version: an older version skips the command, and the records of nodes may differ between replicas.
struct NoteRollback {
  NodeId node{};
};
using RangeTableCommand = std::variant<RegisterNode, SetDraining, BootstrapFirstRange, ReportDescriptors, AllocateIds,
                                       ReplaceRange, FillGap, TransactionCommand, RecordEnd, NoteRollback>;

[[nodiscard]] Buffer encode_range_table_command(const RangeTableCommand& command);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<RangeTableCommand> decode_range_table_command(ByteView bytes);

[[nodiscard]] std::string encode_node(const NodeEntry& node);
[[nodiscard]] std::optional<NodeEntry> decode_node(ByteView bytes);

}  // namespace quorate::ranges
