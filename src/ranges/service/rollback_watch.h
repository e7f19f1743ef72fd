#pragma once
// Notes in the range table that the ranges of a transactional key space may have gone back to different moments.
//
// A range loses acknowledged writes only if a majority of its voters is rolled back. Not every rollback has a witness:
// nobody notices that the newest of several copies is a copy. So the rollback of this node's disk is harmless only if
// every other node has kept running since before it, and this node is a minority of each of its ranges. A fork is never
// harmless.
//
// Invariant: the repair of a rollback does not end before it is judged, so a restart cannot lose the note.
// Owned by the key space, on the loop.

#include <cstdint>
#include <optional>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class RollbackWatch {
 public:
  RollbackWatch(Context& context, RangeTableService& range_table, const ClusterView& cluster)
      : context_(context), range_table_(range_table), cluster_(cluster) {}

  /// Call it once per election timeout, after the node has registered in the range table.
  void tick();
  /// False while the repair of a rollback must wait.
  [[nodiscard]] bool has_judged_rollback() const;

 private:
  /// Returns nullopt while a node has yet to tell.
  [[nodiscard]] std::optional<bool> is_rollback_harmless();
  void on_noted(std::uint64_t, const service::Response& response);

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  std::optional<Instant> waits_until_;  ///< for the heartbeats of all nodes
  bool is_harmless_ = false;
  bool must_note_ = false;
  bool is_noted_ = false;  ///< it is noted once, so that an operator can acknowledge it during the repair
};

}  // namespace quorate::ranges
