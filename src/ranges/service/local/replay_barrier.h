#pragma once
// Tells when this node's replicas have replayed the entries that were committed at their start. Until then, a replayed
// split may create a range again.
//
// Owned by LocalRanges, on the loop.

#include <map>

#include "ranges/service/local/local_range.h"

namespace quorate::ranges {

class ReplayBarrier {
 public:
  /// Call it when a replica has started.
  void add(const LocalRange& range) {
    if (range.replica->committed() > range.state_machine.applied()) {
      targets_[range.id] = range.replica->committed();
    }
  }

  /// True if the replica has yet to apply such entries.
  [[nodiscard]] bool is_replaying(const LocalRange& range) const {
    const auto target = targets_.find(range.id);
    return target != targets_.end() && range.state_machine.applied() < target->second;
  }

  /// True once each replica is erased, or has applied those entries and saved its descriptor.
  [[nodiscard]] bool is_passed(const RangeReplicas& replicas) {
    std::erase_if(targets_, [&](const auto& target) {
      const LocalRange* const range = replicas.started(group_of(target.first));
      return range == nullptr || (!is_replaying(*range) && range->state_machine.is_descriptor_saved());
    });
    return targets_.empty();
  }

 private:
  std::map<RangeId, LogIndex> targets_;
};

}  // namespace quorate::ranges
