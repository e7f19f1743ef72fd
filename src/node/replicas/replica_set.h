#pragma once
// The stages of one product's replicas on a node, and the only way to erase such a replica.
//
// Invariants:
//   1. Each change of a stage is a legal transition (life_cycle.h).
//   2. A replica is erased only as reconcile() says, and never while its copy is needed.
// Owned by the product's service, on the loop.

#include <functional>
#include <map>

#include "node/node.h"
#include "node/replicas/life_cycle.h"

namespace quorate::node {

class ReplicaSet {
 public:
  explicit ReplicaSet(Node& node) : node_(node) {}

  /// Notes the logs and tombstones that the node has found of the product's groups. Call it in Service::open().
  void open(const std::function<bool(GroupId)>& is_own);

  [[nodiscard]] ReplicaStage stage_of(GroupId group) const;
  [[nodiscard]] bool is_being_erased(GroupId group) const;
  /// All groups that are not absent.
  [[nodiscard]] const std::map<GroupId, ReplicaStage>& all() const { return stages_; }

  void on_creating(GroupId group) { advance(group, ReplicaStage::creating); }
  void on_creation_failed(GroupId group) { advance(group, ReplicaStage::absent); }
  void on_started(GroupId group) { advance(group, ReplicaStage::running); }
  /// Stops the replica, and erases its log and records. After `erased`, the product deletes whatever else it has of the
  /// group, and calls on_erased().
  [[nodiscard]] Status erase(GroupId group, const ReplicaFacts& facts, Callback<> erased);
  void on_erased(GroupId group);

 private:
  void advance(GroupId group, ReplicaStage to);

  Node& node_;
  std::map<GroupId, ReplicaStage> stages_;
};

}  // namespace quorate::node
