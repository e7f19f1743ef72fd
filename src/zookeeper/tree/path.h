#pragma once
// Paths of znodes, with ZooKeeper's rules (PathUtils.validatePath).
//
// Pure functions; results point into their arguments.

#include <string_view>

#include "base/bytes.h"

namespace quorate::zookeeper::tree {

/// The part before the last '/': "" for a child of the root.
[[nodiscard]] ByteView parent_of(ByteView path);
/// The part after the last '/'.
[[nodiscard]] ByteView name_of(ByteView path);

/// True if a node may have this path. ZooKeeper's rule for characters is about UTF-16 units, so there are none above
/// U+FFFF.
[[nodiscard]] bool is_valid_path(ByteView path);

/// True for a path with a parent and without zero bytes: what ZooKeeper checks before it looks for the parent.
[[nodiscard]] bool has_parent(ByteView path);

/// The nodes that exist from the beginning and cannot be deleted.
[[nodiscard]] bool is_permanent(ByteView path);

inline constexpr std::string_view kQuotaRoot = "/zookeeper/quota";
inline constexpr std::string_view kConfigPath = "/zookeeper/config";

}  // namespace quorate::zookeeper::tree
