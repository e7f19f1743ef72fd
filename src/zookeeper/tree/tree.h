#pragma once
// The tree of znodes and what each change does to it: stats, owners, quotas. The rules for clients are in write.cc.
//
// Invariants:
//   1. The same changes in the same order produce equal trees, regardless of node indexes.
//   2. roll_back() undoes everything since begin().
//   3. changes() returns all changes since the last finish(), in order.
//   4. The FrozenReaders are notified of each change before it happens.
// Owned by the store.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/cost_meter.h"
#include "base/hash.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/child_list_cache.h"
#include "zookeeper/tree/node_table.h"
#include "zookeeper/tree/quotas.h"
#include "zookeeper/tree/stat.h"

namespace quorate::zookeeper::tree {

class FrozenReaders;

/// The zxid and time of a change. All operations of a multi share one stamp.
struct Stamp {
  std::int64_t zxid = 0;
  std::int64_t time_ms = 0;  ///< the leader's clock
};

struct Change {
  enum class Kind : std::uint8_t { created, erased, data_set, acl_set };
  Kind kind = Kind::created;
  std::string path;
  NodeIndex node = kNoNode;  ///< may be stale: a later operation of the same multi may have deleted the node
  AclId acl = kOpenAcl;
  bool had_children = false;  ///< only for an erased node
  bool is_retired = false;    ///< erased by Tree::retire()
  // The next two fields are only for created and erased nodes.
  NodeIndex parent = kNoNode;
  AclId parent_acl = kOpenAcl;
};

/// The state of a node, except for its path and its children.
struct NodeImage {
  std::int64_t czxid = 0;
  std::int64_t mzxid = 0;
  std::int64_t ctime_ms = 0;
  std::int64_t mtime_ms = 0;
  std::int32_t version = 0;
  std::int32_t aversion = 0;
  std::int64_t owner = 0;
  AclId acl = kOpenAcl;
  std::optional<std::string> data{};
};

/// A node's pzxid and the number of children ever created under it.
struct ChildrenImage {
  std::int64_t zxid = 0;
  std::uint32_t created = 0;  ///< the counter for sequential names
  friend bool operator==(const ChildrenImage&, const ChildrenImage&) = default;
};

class Tree {
 public:
  // Special owner values that are not session ids (ZooKeeper's EphemeralType).
  static constexpr std::int64_t kContainer = INT64_MIN;
  /// The owner value of a TTL node. Its low bits hold the time to live in milliseconds.
  static constexpr std::int64_t kTimeToLive = static_cast<std::int64_t>(0xFF00000000000000ULL);
  static constexpr std::int64_t kMaxTimeToLive = (std::int64_t{1} << 40) - 1;
  [[nodiscard]] static bool is_session(std::int64_t owner);

  /// Creates a tree with only the built-in nodes.
  explicit Tree(HashKey hash_key = {});

  [[nodiscard]] const NodeTable& nodes() const { return nodes_; }
  [[nodiscard]] const AclTable& acls() const { return acls_; }
  [[nodiscard]] AclTable& acls() { return acls_; }
  [[nodiscard]] const Acl& acl_of(NodeIndex node) const { return acls_.list(nodes_.at(node).acl); }
  [[nodiscard]] bool allows(const Caller& caller, Permission permission, NodeIndex node) const {
    return caller.may(permission, nodes_.at(node).acl, acls_);
  }
  [[nodiscard]] Stat stat(NodeIndex node) const;
  /// The number of descendants.
  [[nodiscard]] std::uint64_t count_below(NodeIndex node) const;
  /// The ephemeral nodes of a session, or all container or TTL nodes for kContainer or kTimeToLive. Unordered.
  [[nodiscard]] std::vector<NodeIndex> owned_by(std::int64_t owner) const;
  /// The first node of owned_by(); kNoNode if there is none.
  [[nodiscard]] NodeIndex first_owned(std::int64_t owner) const;
  [[nodiscard]] bool has_owned(std::int64_t owner) const { return owned_.contains(owner); }
  [[nodiscard]] std::uint64_t ephemerals() const { return ephemerals_; }
  /// True if adding `more` would exceed the nearest hard limit above `path`.
  [[nodiscard]] bool exceeds_quota(ByteView path, Usage more);
  [[nodiscard]] const Quotas& quotas() const { return quotas_; }
  /// Quotas that have exceeded a soft limit since the last finish().
  [[nodiscard]] std::span<const ExceededQuota> exceeded_quotas() const { return exceeded_quotas_; }
  /// The number of nodes visited to compute the initial usage of new quotas, since the last finish().
  [[nodiscard]] std::uint64_t counted() const { return counted_; }
  /// The number of nodes visited by expensive requests since the last finish(). Charged to group::Work.
  [[nodiscard]] std::uint64_t visited() const { return visited_; }
  void add_visited(std::uint64_t nodes) { visited_ += nodes; }
  /// The cost of the changes since set_budget() or finish(). It does not depend on the order of siblings.
  [[nodiscard]] const CostMeter& meter() const { return meter_; }
  void set_budget(Cost budget) { meter_ = CostMeter(budget); }
  /// Readers that need an earlier state of some nodes: see frozen_nodes.h.
  [[nodiscard]] const std::shared_ptr<FrozenReaders>& frozen_readers() const;
  [[nodiscard]] ChildListCache& child_list_cache() const { return child_list_cache_; }

  // ---- changes. The caller must validate them. An AclId argument transfers one reference: see AclTable::use().
  NodeIndex create(NodeIndex parent, ByteView path, std::optional<ByteView> data, AclId acl, std::int64_t owner,
                   Stamp stamp);
  void erase(NodeIndex node, Stamp stamp);
  /// Like erase(), but keeps the path for take_retired(). Cannot be rolled back.
  void retire(NodeIndex node, Stamp stamp);
  [[nodiscard]] NodeTable::Retired take_retired() { return nodes_.take_retired(); }
  void set_data(NodeIndex node, ByteView path, std::optional<ByteView> data, Stamp stamp);
  void set_acl(NodeIndex node, AclId acl);

  // These overwrite the counters of a node with the values from a ZooKeeper transaction.
  void set_version(NodeIndex node, std::int32_t version);
  void set_aversion(NodeIndex node, std::int32_t version);
  void set_children(NodeIndex node, const ChildrenImage& children);

  void begin() { undo_.emplace(); }
  void commit() { undo_.reset(); }
  void roll_back();
  [[nodiscard]] std::span<const Change> changes() const { return changes_; }
  void finish();

  // ---- saving and restoring records
  [[nodiscard]] NodeImage image(NodeIndex node) const;
  [[nodiscard]] ChildrenImage children(NodeIndex node) const;
  /// True if the node needs a children record. The counter alone does not tell, because it wraps around to 0.
  [[nodiscard]] bool has_had_children(NodeIndex node) const;
  /// Restores a node from its record, replacing any existing node. Returns false if the path is malformed, or the
  /// parent is missing or ephemeral.
  [[nodiscard]] bool restore(ByteView path, const NodeImage& image);
  [[nodiscard]] bool restore(ByteView path, const ChildrenImage& children);
  /// Rebuilds the quotas from the restored nodes. Call it after the last restore().
  void finish_restore();
  void hash_into(Hasher& hasher) const;

 private:
  struct Undo {
    Change::Kind kind = Change::Kind::created;
    NodeIndex node = kNoNode;
    std::string path;
    NodeImage image{};  ///< the node before the change; unused for a created node
    ChildrenImage children{};
    ChildrenImage siblings{};              ///< the parent's child counters
    std::optional<Quotas::Quota> quota{};  ///< the quota that an erased node defined
    /// Creating a quota's limits znode overwrites the data of its usage znode. In that case this holds the usage
    /// znode's previous state.
    std::optional<NodeImage> usage{};
  };

  /// Inserts a node into the tree. When undoing a deletion, pass the quota that the node defined, if any.
  NodeIndex link(NodeIndex parent, ByteView path, const NodeImage& image, std::optional<ByteView> data,
                 const std::optional<Quotas::Quota>& quota = {});
  /// Does all that the removal of a node needs, except for the change of `nodes_`.
  void unlink(NodeIndex node, ByteView path);
  void before_change(NodeIndex node);
  /// Charges a change of an existing node.
  void charge(NodeIndex node, ByteView path);
  void own(NodeIndex node, std::int64_t owner);
  void disown(NodeIndex node);
  void note(Change::Kind kind, NodeIndex node, ByteView path);

  /// Updates the quotas after the node `path` was created, changed or deleted.
  void account(ByteView path, Usage more);
  void begin_quota(ByteView target, ByteView limits);
  /// Updates a quota, and records it if it newly exceeds a soft limit.
  void update(const std::string& target, Quotas::Quota& quota, const Quotas::Quota& after);
  void show_usage(ByteView target, const Usage& usage);
  /// If `path` is a znode that holds a quota's limits, returns the znode that reports that quota's usage.
  [[nodiscard]] NodeIndex usage_node_of(ByteView path) const;
  [[nodiscard]] Usage usage_of(NodeIndex node) const;

  NodeTable nodes_;
  AclTable acls_;
  Quotas quotas_;
  std::vector<ExceededQuota> exceeded_quotas_;
  /// The head of each list of znodes with the same ephemeralOwner. Containers share one list, and so do TTL nodes.
  std::map<std::int64_t, NodeIndex> owned_;
  std::uint64_t ephemerals_ = 0;
  std::uint64_t counted_ = 0;
  std::uint64_t visited_ = 0;
  CostMeter meter_;
  std::vector<Change> changes_;
  std::optional<std::vector<Undo>> undo_;
  mutable std::shared_ptr<FrozenReaders> frozen_readers_;  ///< created on first use
  mutable ChildListCache child_list_cache_;
  bool is_restoring_ = false;  ///< suspends quota accounting until finish_restore()
};

}  // namespace quorate::zookeeper::tree
