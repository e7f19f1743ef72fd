#pragma once
// The commands of the directory. Each can be repeated without harm. Layout: docs/internals/formats/ranges.md.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "ranges/directory/directory.h"

namespace quorate::ranges {

/// A node tells its name, address and labels at each start. NodeEntry::is_draining stays as it is.
struct Register {
  NodeEntry node{};
  bool has_joined = false;  ///< ends NodeEntry::is_new
};
struct SetDraining {
  NodeId node{};
  bool is_draining = false;
};
/// Makes the first range, which has all keys, unless there is one.
struct FoundFirst {
  std::vector<NodeId> voters{};  ///< ascending
};
struct Report {
  std::vector<Descriptor> ranges{};
};
/// The result is the first of `count` ids that nobody else gets.
struct TakeIds {
  std::uint64_t count = 0;
};
/// The keys from `start` on go to a further new range, on another node.
struct Heir {
  std::string start{};
  NodeId node{};
};
/// Gives the keys of `lost` to a new range on one node, unless the directory has a later descriptor. The result is the
/// id of the new range.
struct Replace {
  Descriptor lost{};
  NodeId survivor{};
  std::vector<Heir> further{};  ///< ascending
};
/// Gives the keys between `left` and the next entry to a new range on one node, unless the directory has a later
/// descriptor than `left`. For a child that was lost before it was reported. The result is the id of the new range.
struct FillGap {
  Descriptor left{};
  NodeId node{};
  std::vector<Heir> further{};  ///< ascending
};
using DirectoryCommand =
    std::variant<Register, SetDraining, FoundFirst, Report, TakeIds, Replace, FillGap, TransactionCommand>;

[[nodiscard]] Buffer encode_directory_command(const DirectoryCommand& command);
/// Nothing if the bytes are malformed.
[[nodiscard]] std::optional<DirectoryCommand> decode_directory_command(ByteView bytes);

[[nodiscard]] std::string encode_node(const NodeEntry& node);
[[nodiscard]] std::optional<NodeEntry> decode_node(ByteView bytes);

}  // namespace quorate::ranges
