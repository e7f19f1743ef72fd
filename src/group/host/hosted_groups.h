#pragma once
// The replicas of a node, by group.
//
// Invariant: they are ordered by group, so events always reach them in the same order.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <map>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "group/range_groups.h"
#include "group/replica/cell_replica_impl.h"
#include "group/replica/replica_impl.h"

namespace quorate::group {

class HostedGroups {
 public:
  /// One group's replica, owned by `runtime`. `replica` points to it if the group has a log; otherwise `cells` does.
  struct Hosted {
    ReplicaImpl* replica = nullptr;
    CellReplicaImpl* cells = nullptr;
    std::unique_ptr<CoreDriver> runtime;
  };

  void add(GroupId group, Hosted hosted) {
    QUORATE_ASSERT(!groups_.contains(group), "a node has one replica of a group", group);
    by_id_[group.value()] = &groups_.emplace(group, std::move(hosted)).first->second;
  }
  /// Removes the group, which must exist, and returns its replica.
  [[nodiscard]] Hosted take(GroupId group) {
    QUORATE_ASSERT(groups_.contains(group), "the group was added", group);
    by_id_.erase(group.value());
    return std::move(groups_.extract(group).mapped());
  }

  [[nodiscard]] const Hosted* find(GroupId group) const {
    const auto found = by_id_.find(group.value());
    return found == by_id_.end() ? nullptr : found->second;
  }
  /// The group's replica; null if there is no such group, or if its protocol has no log.
  [[nodiscard]] ReplicaImpl* replica(GroupId group) const {
    const Hosted* hosted = find(group);
    return hosted == nullptr ? nullptr : hosted->replica;
  }
  [[nodiscard]] const std::map<GroupId, Hosted>& all() const { return groups_; }
  [[nodiscard]] std::vector<GroupId> ids() const {
    std::vector<GroupId> ids;
    for (const auto& [group, hosted] : groups_) {
      ids.push_back(group);
    }
    return ids;
  }
  /// True if `holds(group, runtime)` for at least one group that the node manages.
  template <class Condition>
  [[nodiscard]] bool any_managed(const Condition& holds) const {
    for (auto at = groups_.begin(); at != groups_.end() && !is_range(at->first); ++at) {
      if (holds(at->first, *at->second.runtime)) {
        return true;
      }
    }
    return false;
  }

  /// The sum of StateMachine::memory_bytes() of the polled groups.
  [[nodiscard]] std::uint64_t memory_bytes() const {
    std::uint64_t bytes = 0;
    for (auto at = groups_.begin(); at != groups_.end() && !is_range(at->first); ++at) {
      bytes += at->second.replica == nullptr ? 0 : at->second.replica->memory_bytes();
    }
    return bytes;
  }

  /// Stops all replicas permanently, after a fatal error.
  void stop() {
    is_stopped_ = true;
    for (const auto& [group, hosted] : groups_) {
      hosted.runtime->stop();
    }
  }
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

 private:
  std::map<GroupId, Hosted> groups_;
  std::unordered_map<std::uint64_t, const Hosted*> by_id_;  ///< a hash index of `groups_`, for the lookup per message
  bool is_stopped_ = false;
};

}  // namespace quorate::group
