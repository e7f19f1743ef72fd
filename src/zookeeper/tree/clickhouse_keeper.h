#pragma once
// The read operations that ClickHouse Keeper adds to ZooKeeper's, and the nodes that advertise its features.
//
// Source: ClickHouse's ZooKeeperCommon.cpp, KeeperStorage.cpp and KeeperFeatureFlags.h. Pure functions.

#include <optional>
#include <string>

#include "base/bytes.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

/// The fields of a list request after the path and the watch flag.
struct KeeperList {
  enum class Filter : std::uint8_t { all = 0, persistent = 1, ephemeral = 2 };
  Filter filter = Filter::all;
  bool with_stats = false;
  bool with_data = false;
  std::uint32_t limit = 0;  ///< only for `list_recursive`

  [[nodiscard]] static KeeperList read(Operation operation, JuteReader& in);
};

/// Serves a ClickHouse Keeper list operation. `node` must exist, and the caller must be allowed to read it. Parts of
/// the result may be filled in later (see Gap in read.h). That fails with no_auth if it would reveal more than the name
/// of a child that the caller may not read. A recursive list above kMaxReadBytes fails with bad_arguments.
[[nodiscard]] ReadResult list_as_keeper(const Tree& tree, Operation operation, NodeIndex node, const KeeperList& list,
                                        const Caller& caller);

/// The data of a node that exists only for ClickHouse, such as /keeper/feature_flags. Nothing if there is no such node.
[[nodiscard]] std::optional<ByteView> keeper_node(ByteView path);

}  // namespace quorate::zookeeper::tree
