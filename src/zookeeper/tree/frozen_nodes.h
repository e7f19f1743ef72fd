#pragma once
// A point-in-time view of selected parts of the tree, for a response that is built in slices while the tree changes.
//
// Nothing is copied at first. Before the tree changes a frozen node, it saves the old values here (copy on write). New
// nodes are inserted at the front of their lists, so a walk from the old first node never reaches them.
//
// Invariants:
//   1. Unless is_lost(), the frozen parts keep the values that they had when they were frozen.
//   2. All readers share a memory limit. Above it, a reader with many saved values is invalidated (is_lost()).
// Owned by a LongResponse, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

class FrozenNodes {
 public:
  enum class Part : std::uint8_t {
    content,         ///< the content of one node
    child_names,     ///< the names of a parent's children
    child_contents,  ///< the contents of a parent's children
    /// The paths of a session's ephemeral nodes; a reader cannot freeze both this part and child_names.
    owned_paths,
  };
  /// An element of a list of nodes. `name` is valid until the next call to this FrozenNodes object.
  struct Link {
    ByteView name;  ///< a name or a path
    NodeIndex next = kNoNode;
  };
  struct Content {
    Stat stat;
    std::optional<ByteView> data;
  };

  FrozenNodes(const Tree& tree, const Caller& caller)
      : tree_(tree), identities_(caller.encoded()), skips_checks_(caller.skips_checks()) {}
  ~FrozenNodes();
  FrozenNodes(const FrozenNodes&) = delete;
  FrozenNodes& operator=(const FrozenNodes&) = delete;

  /// Freezes a part in its current state. Must not be called inside a transaction. `id`: the node or the session.
  void freeze(Part part, std::int64_t id);
  /// Charges `bytes` to the memory limit that all views share. For memory used by the LongResponse that owns this view.
  void charge(std::size_t bytes);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Sets the memory limit that all views share.
  void set_shared_limit(std::size_t bytes);
  /// True if the view was invalidated, because its saved values exceeded the memory limit or a snapshot replaced the
  /// tree. The view must not be read after that.
  [[nodiscard]] bool is_lost() const { return is_lost_ || (!keys_.empty() && readers_.expired()); }

  [[nodiscard]] Link child(NodeIndex node) const;
  [[nodiscard]] Link owned(NodeIndex node);
  [[nodiscard]] Content content(NodeIndex node) const;
  /// The result is valid only until the tree changes, because a Caller caches its permission checks.
  [[nodiscard]] Caller caller() const { return Caller(identities_, skips_checks_); }
  [[nodiscard]] bool is_readable(NodeIndex node, const Caller& caller) const;

 private:
  friend class FrozenReaders;
  using Key = std::tuple<Part, std::int64_t, std::uint64_t>;  ///< the last element is number_
  struct SavedLink {
    std::string name;
    NodeIndex next = kNoNode;
  };
  struct SavedContent {
    Stat stat;
    std::optional<std::string> data;
    bool is_readable = false;
  };

  /// Saves the node's current values before the tree changes them. Only the first call for a node has an effect.
  void save(Part part, NodeIndex node);

  const Tree& tree_;
  const std::string identities_;
  const bool skips_checks_;
  std::weak_ptr<FrozenReaders> readers_;
  std::uint64_t number_ = 0;
  std::vector<Key> keys_;  ///< the keys under which this object is registered in readers_
  std::unordered_map<NodeIndex, SavedLink> links_;
  std::unordered_map<NodeIndex, SavedContent> contents_;
  std::string path_;                 ///< backing storage for the path that owned() last returned
  NodeIndex path_parent_ = kNoNode;  ///< the parent of the node of `path_`
  std::size_t bytes_ = 0;
  bool is_lost_ = false;
};

/// All point-in-time views (FrozenNodes) of one tree, indexed by the parts of the tree they cover. Owned by the tree.
class FrozenReaders {
 public:
  static constexpr std::size_t kMaxBytes = 256U << 20;  ///< the default limit
  /// A reader that needs more memory is invalidated if all readers together exceed the limit. For a small reader (at
  /// most kFewBytes), the limit is a quarter higher.
  static constexpr std::size_t kFewBytes = 1U << 20;

  [[nodiscard]] bool empty() const { return by_part_.empty(); }
  /// Lets the views save the node's old state. Call it just before the node's stat, data or ACL changes.
  void before_change(const NodeTable& nodes, NodeIndex node);
  void before_removal(const NodeTable& nodes, NodeIndex node);

 private:
  friend class FrozenNodes;
  void save(FrozenNodes::Part part, std::int64_t id, NodeIndex node);

  std::map<FrozenNodes::Key, FrozenNodes*> by_part_;
  std::uint64_t last_number_ = 0;
  std::size_t limit_bytes_ = kMaxBytes;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::zookeeper::tree
