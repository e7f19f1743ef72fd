#pragma once
// The commands of the directory. Each can be repeated without harm. Layout: docs/internals/formats/ranges.md.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "ranges/range_table/range_table.h"

namespace quorate::ranges {

/// A node tells its name, address and labels at each start. NodeEntry::is_draining stays as it is.
struct RegisterNode {
  NodeEntry node{};
  bool has_joined = false;  ///< ends NodeEntry::is_new
};
struct SetDraining {
  NodeId node{};
  bool is_draining = false;
};
/// Makes the first range, which has all keys, unless there is one.
struct BootstrapFirstRange {
  std::vector<NodeId> voters{};  ///< ascending
};
struct ReportDescriptors {
  std::vector<Descriptor> ranges{};
};
/// The result is the first of `count` ids that nobody else gets.
struct AllocateIds {
  std::uint64_t count = 0;
};
/// The keys from `start` on go to a further new range, on another node.
struct Replacement {
  std::string start{};
  NodeId node{};
};
/// Gives the keys of `lost` to a new range on one node, unless the directory has a later descriptor. The result is the
/// id of the new range.
struct ReplaceRange {
  Descriptor lost{};
  NodeId survivor{};
  std::vector<Replacement> further{};  ///< ascending
};
/// Gives the keys between `left` and the next entry to a new range on one node, unless the directory has a later
/// descriptor than `left`. For a child that was lost before it was reported. The result is the id of the new range.
struct FillGap {
  Descriptor left{};
  NodeId node{};
  std::vector<Replacement> further{};  ///< ascending
};
using RangeTableCommand =
    std::variant<RegisterNode, SetDraining, BootstrapFirstRange, ReportDescriptors, AllocateIds, ReplaceRange, FillGap, TransactionCommand>;

[[nodiscard]] Buffer encode_range_table_command(const RangeTableCommand& command);
/// Nothing if the bytes are malformed.
[[nodiscard]] std::optional<RangeTableCommand> decode_range_table_command(ByteView bytes);

[[nodiscard]] std::string encode_node(const NodeEntry& node);
[[nodiscard]] std::optional<NodeEntry> decode_node(ByteView bytes);

}  // namespace quorate::ranges
