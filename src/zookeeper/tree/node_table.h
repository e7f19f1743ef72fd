#pragma once
// The nodes of a tree, stored compactly: a million nodes of 100 bytes must fit in 250 MB of a server's memory.
//
// Each node costs 28 bytes for its Node struct, one block for its name, data and history (about 15 bytes more than the
// name and data), and 4 to 9 bytes in a hash table. A node that has or had children, has an owner, or whose ACL was
// changed needs another 40 bytes (NodeExtra).
//
// Invariants:
//   1. A node keeps its index until remove(). The index may then be reused.
//   2. References to nodes stay valid until remove(). Any change to a node invalidates views of its name and data.
//   3. The table enforces no rules about versions, times or permissions.
//   4. A retired node is removed, but its path stays readable without a copy. So while there are retired nodes, removed
//      nodes that may be their ancestors are not freed either.
// Owned by the tree.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/keyed_hash.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/memory/block_pool.h"
#include "zookeeper/tree/memory/chunked_vector.h"

namespace quorate::zookeeper::tree {

using NodeIndex = std::uint32_t;
inline constexpr NodeIndex kNoNode = 0;
inline constexpr NodeIndex kRoot = 1;

struct Node {
  BlockPool::Handle text;  ///< the block with the node's name, data and NodeHistory
  AclId acl = kOpenAcl;
  NodeIndex parent = kNoNode;
  NodeIndex next = kNoNode;  ///< the next sibling
  NodeIndex previous = kNoNode;
  std::uint32_t extra = 0;
};
static_assert(sizeof(Node) == 28);

/// When a node was created and last changed.
struct NodeHistory {
  std::int64_t czxid = 0;
  std::int64_t mzxid = 0;
  std::int64_t ctime_ms = 0;
  std::int64_t mtime_ms = 0;
  std::int32_t version = 0;
};

/// The decoded form of Node::text.
struct NodeContent {
  ByteView name;
  std::optional<ByteView> data;  ///< nullopt for null data, which differs from empty data
  NodeHistory history;
};

struct NodeExtra {
  std::int64_t pzxid = 0;  ///< the zxid of the last change to the node's list of children
  std::int64_t owner = 0;  ///< a session id, or a special value for a container or TTL node
  std::uint32_t created_children = 0;
  std::int32_t aversion = 0;
  NodeIndex first_child = kNoNode;
  std::uint32_t child_count = 0;
  NodeIndex next_owned = kNoNode;  ///< the next node with the same owner
  NodeIndex previous_owned = kNoNode;
};
static_assert(sizeof(NodeExtra) == 40);

class NodeTable {
 public:
  /// Creates a table with only the root, whose name is empty.
  explicit NodeTable(HashKey hash_key);

  [[nodiscard]] const Node& at(NodeIndex index) const { return nodes_[index]; }
  [[nodiscard]] Node& at(NodeIndex index) { return nodes_[index]; }
  /// For a node without a NodeExtra, returns the defaults: no children, no owner, and pzxid equal to czxid.
  [[nodiscard]] NodeExtra extra(NodeIndex index) const;
  /// As above, but faster if the caller already has the node's history.
  [[nodiscard]] NodeExtra extra(NodeIndex index, const NodeHistory& history) const;
  /// Returns the node's NodeExtra, and first allocates it if the node has none.
  [[nodiscard]] NodeExtra& mutable_extra(NodeIndex index);

  /// False if no node has this index now.
  [[nodiscard]] bool is_used(NodeIndex index) const {
    return nodes_[index].text != BlockPool::Handle() && nodes_[index].acl != kRemoved;
  }

  /// Returns the node at `path`, or kNoNode if there is none. "/" or "" is the root.
  [[nodiscard]] NodeIndex find(ByteView path) const;
  [[nodiscard]] NodeIndex child(NodeIndex parent, ByteView name) const;
  [[nodiscard]] NodeContent content(NodeIndex index) const;
  // Single fields of content().
  [[nodiscard]] ByteView name(NodeIndex index) const;
  [[nodiscard]] std::optional<ByteView> data(NodeIndex index) const;
  [[nodiscard]] NodeHistory history(NodeIndex index) const { return content(index).history; }

  [[nodiscard]] std::string path(NodeIndex index) const;
  /// Replaces the node's history and data. `data` may point into the node's current data only if it covers all of it.
  void change(NodeIndex index, const NodeHistory& history, std::optional<ByteView> data);

  /// Adds a node under `parent`, which must not already have a child of this name.
  NodeIndex add(NodeIndex parent, ByteView name, const NodeHistory& history, std::optional<ByteView> data);
  /// Removes a node, which must have no children.
  void remove(NodeIndex index);
  /// Frees the node that was removed last, despite invariant 4. The next add() gets its index. For undoing a change.
  void reclaim(NodeIndex index);

  struct Retired {
    std::string path;
    std::uint32_t created_siblings = 0;  ///< the parent's `created_children` when the node was retired
  };
  /// Like remove(), but queues the node for take_retired().
  void retire(NodeIndex index);
  /// Frees the oldest retired node, which must exist.
  [[nodiscard]] Retired take_retired();

  /// All node indexes are below this value.
  [[nodiscard]] std::size_t end_index() const { return nodes_.size(); }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::uint64_t data_bytes() const { return data_bytes_; }
  [[nodiscard]] std::uint64_t memory_bytes() const;

 private:
  /// A shard of the hash table, which is split so that no single rehash takes long. Uses open addressing with linear
  /// probing; 0 is an empty slot.
  struct Shard {
    std::vector<NodeIndex> slots;
    std::uint32_t used = 0;
  };
  static constexpr std::size_t kShards = 256;
  static constexpr AclId kRemoved = UINT32_MAX;  ///< the `acl` of a node that is removed, but not freed

  [[nodiscard]] std::uint64_t hash(NodeIndex parent, ByteView name) const;
  [[nodiscard]] std::uint64_t hash(NodeIndex index) const { return hash(at(index).parent, name(index)); }
  /// Encodes a node's name, data and history. Reuses the block `present` if the result fits, and otherwise allocates a
  /// new one.
  [[nodiscard]] BlockPool::Handle make_text(ByteView name, const NodeHistory& history, std::optional<ByteView> data,
                                            BlockPool::Handle present = {});
  void detach(NodeIndex index);
  void free(NodeIndex index);
  void enter(NodeIndex index);
  void leave(NodeIndex index);
  void grow(Shard& shard);

  KeyedHash hash_name_;
  BlockPool texts_;
  ChunkedVector<Node> nodes_{1};        ///< index 0 is unused
  ChunkedVector<NodeExtra> extras_{1};  ///< index 0 is unused
  NodeIndex free_node_ = kNoNode;       ///< the head of a list through Node::next
  std::uint32_t free_extra_ = 0;        ///< the head of a list through NodeExtra::next_owned
  // Lists through Node::next.
  NodeIndex first_retired_ = kNoNode;
  NodeIndex last_retired_ = kNoNode;
  NodeIndex kept_ancestor_ = kNoNode;  ///< the newest first
  std::size_t used_extras_ = 0;
  std::size_t slots_ = 0;  ///< of all shards
  std::array<Shard, kShards> shards_;
  std::size_t size_ = 0;
  std::uint64_t data_bytes_ = 0;
};

}  // namespace quorate::zookeeper::tree
