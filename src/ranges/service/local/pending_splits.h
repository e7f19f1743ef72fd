#pragma once
// The splits that local replicas have reached in their logs, but whose children do not exist yet. Such a child must not
// start uninitialized: it would delay the split again, or get its keys erased.
//
// Owned by LocalRanges, on the loop.

#include <algorithm>
#include <map>
#include <set>

#include "ranges/service/local/local_range.h"

namespace quorate::ranges {

class PendingSplits {
 public:
  explicit PendingSplits(const RangeReplicas& replicas) : replicas_(replicas) {}

  /// Reserves the children of a split that must wait. That lasts until release(), even if the parent is erased.
  void reserve(RangeId parent, RangeIds children) { reserved_[parent] = children; }
  void release(RangeId parent) { reserved_.erase(parent); }
  /// Keyed by the parent.
  [[nodiscard]] const std::map<RangeId, RangeIds>& reserved() const { return reserved_; }

  /// Call it when `parent` applies a split. It creates the children later, when its records are written.
  void on_applied(RangeId parent) { applied_.insert(parent); }
  /// Forgets the applied splits that will create no more children.
  void prune() {
    std::erase_if(applied_, [this](RangeId id) {
      const LocalRange* const parent = replicas_.running(group_of(id));
      return parent == nullptr || parent->state_machine.is_collected();
    });
  }

  /// True if `range` is reserved, or begins in a child that an applied split has yet to create.
  [[nodiscard]] bool may_create(const Descriptor& range) const {
    const auto reserves = [&](const auto& one) { return range.id >= one.second.first && range.id < one.second.end; };
    const auto has_pending_child = [&](RangeId id) {
      const LocalRange* const parent = replicas_.running(group_of(id));
      return parent != nullptr && parent->state_machine.has_pending_child_for(range.start);
    };
    return std::ranges::any_of(reserved_, reserves) || std::ranges::any_of(applied_, has_pending_child);
  }

 private:
  const RangeReplicas& replicas_;
  std::map<RangeId, RangeIds> reserved_;
  std::set<RangeId> applied_;  ///< the parents
};

}  // namespace quorate::ranges
