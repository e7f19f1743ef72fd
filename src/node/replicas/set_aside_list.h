#pragma once
// The replicas of one product that this node has set aside (README.md).
//
// The list is stored outside the groups' records, so no snapshot carries it to another node. A version that does not
// know the list ignores it. Format: docs/internals/formats/data_directory.md.
// Owned by a ReplicaSet, on the loop.

#include <cstdint>
#include <functional>
#include <set>

#include "node/node.h"

namespace quorate::node {

class SetAsideList {
 public:
  explicit SetAsideList(Node& node) : node_(node) {}

  /// Loads the product's part of the list. Blocking.
  [[nodiscard]] Status open(const std::function<bool(GroupId)>& is_own);
  [[nodiscard]] const std::set<GroupId>& groups() const { return groups_; }
  /// These two do nothing if the list would not change. A failed write stops the node.
  void add(GroupId group);
  void remove(GroupId group);

 private:
  void write(env::RecordBatch batch);
  void on_flushed(std::uint64_t, Status flushed);

  Node& node_;
  std::set<GroupId> groups_;
};

}  // namespace quorate::node
