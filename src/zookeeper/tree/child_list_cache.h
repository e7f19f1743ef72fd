#pragma once
// The encoded names of one node's children. When a long list changes, all its watchers read it again. With this cache,
// most of them cost a copy instead of a walk over the nodes. ZooKeeper has a response cache for the same reason.
//
// Invariants:
//   1. It holds at most one list, and about kMaxBytes.
//   2. Only a repeated read of an unchanged list fills it, so a list that is read once costs nothing more.
// Owned by the tree, which reports each change of a list.

#include <cstddef>
#include <optional>

#include "base/bytes.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/node_table.h"

namespace quorate::zookeeper::tree {

class ChildListCache {
 public:
  static constexpr std::size_t kMinChildren = 256;    ///< a shorter list is cheap, and must not evict a long one
  static constexpr std::size_t kMaxBytes = 1U << 20;  ///< by default, ZooKeeper's clients accept no longer response

  /// Returns the names as a jute vector, if the cache has them all. Visits at most `names_left` children to get there,
  /// and subtracts them. The view is valid until the next call.
  [[nodiscard]] std::optional<ByteView> find(const NodeTable& nodes, NodeIndex parent, std::size_t& names_left);
  /// Call it when `parent` gains or loses a child.
  void invalidate(NodeIndex parent) {
    if (parent == parent_) {
      parent_ = kNoNode;
    }
  }

 private:
  NodeIndex parent_ = kNoNode;
  NodeIndex next_ = kNoNode;  ///< the first child that `encoded_` lacks
  JuteWriter encoded_;
};

}  // namespace quorate::zookeeper::tree
