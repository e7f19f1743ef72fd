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

/// True if a node may have this path. ZooKeeper validates UTF-16 code units, so characters above U+FFFF are invalid.
[[nodiscard]] bool is_valid_path(ByteView path);

/// True if the path consists of names, each after one '/'. The tree relies on this. It is weaker than is_valid_path(),
/// because older versions of ZooKeeper allowed more characters.
[[nodiscard]] bool is_well_formed_path(ByteView path);

/// True if the path has a parent and no NUL bytes. ZooKeeper checks this before it looks up the parent.
[[nodiscard]] bool has_parent(ByteView path);

/// True for the built-in nodes, which cannot be deleted.
[[nodiscard]] bool is_permanent(ByteView path);

inline constexpr std::string_view kQuotaRoot = "/zookeeper/quota";
inline constexpr std::string_view kConfigPath = "/zookeeper/config";

}  // namespace quorate::zookeeper::tree
