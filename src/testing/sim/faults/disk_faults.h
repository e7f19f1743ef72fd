#pragma once
// Injects disk faults other than power loss: write errors, a full disk, and corruption of synced log or record data
// (F-D4 to F-D9 in docs/internals/scenarios.md).
//
// Invariants:
//   1. A node stops itself only if its disk has failed a write or damaged data.
//   2. A node is damaged only while the other replicas are intact and can elect a leader and commit without it. So
//   every
//      committed entry has a good copy.
// Owned by the fault injector.

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "testing/sim/cluster.h"
#include "testing/world/disk.h"

namespace quorate::sim {

class DiskFaults {
 public:
  explicit DiskFaults(Cluster& cluster) : cluster_(cluster), disks_(cluster.node_count()) {}

  void fail_writes(std::uint32_t node);
  void leave_no_space(std::uint32_t node);
  /// Lets the disk accept writes again.
  void heal(std::uint32_t node);
  /// Called when a new incarnation starts on a healthy disk.
  void on_started(std::uint32_t node);
  /// True if the node reports lost data after its start, although its disk was never damaged.
  [[nodiscard]] bool lost_without_fault(std::uint32_t node) const;
  /// True if a disk fault may have returned the error `reason` to this incarnation, in which case the node is allowed
  /// to stop itself.
  [[nodiscard]] bool explains_error(std::uint32_t node, ErrorCode reason) const {
    const DiskHealth& disk = disks_[node - 1];
    return disk.refused_with == reason || (reason == ErrorCode::corrupt && disk.is_corrupted);
  }
  /// True if the node's disk fails writes. A disk has at most one such fault at a time.
  [[nodiscard]] bool is_failing(std::uint32_t node) const { return disks_[node - 1].is_failing; }
  /// Number of running nodes whose disks accept writes.
  [[nodiscard]] std::uint32_t healthy_count() const;

  /// True if the other nodes can repair everything that this node could lose now.
  [[nodiscard]] bool may_damage(std::uint32_t node) const;
  /// Records which damaged nodes have been repaired. Call it before querying the repair state.
  void update_repair_state();
  /// True if no replica is known to wait for repair.
  [[nodiscard]] bool all_repaired() const;
  /// Damages the log of the node, which may be running. `place` is a random number that selects the location. Returns
  /// false if the log has no data that can be damaged.
  [[nodiscard]] bool damage_log(std::uint32_t node, Disk::Corruption how, std::uint64_t place);
  /// Damages one entry's payload on each node, a different entry on each, among the group's newest entries that all
  /// nodes have. `first` selects the node that loses the newest. Call it while all nodes are healthy and idle. Returns
  /// false if nothing was damaged.
  [[nodiscard]] bool scatter_damage(GroupId group, std::uint32_t first);
  /// True if all nodes are running, and no replica is in repair, has an uncertain tail or is changing its membership.
  [[nodiscard]] bool all_healthy() const;
  /// Makes the records of a stopped node unreadable.
  void damage_records(std::uint32_t node);
  /// True if the node runs on a damaged log and has not noticed it.
  [[nodiscard]] bool has_hidden_damage(std::uint32_t node) const {
    return disks_[node - 1].is_corrupted && cluster_.node(node).is_alive();
  }
  /// Undoes the damage to the node's log, as an operator would by restoring a copy. Returns false if the log was not
  /// damaged.
  bool restore_log(std::uint32_t node);

 private:
  struct DiskHealth {
    bool is_failing = false;
    std::optional<ErrorCode> refused_with;  ///< the error that the disk may have returned to this incarnation
    bool is_corrupted = false;              ///< the log was damaged, and the node has not restarted since
    bool was_damaged = false;               ///< true if the disk was ever damaged in this run
    /// True if the node was still repairing damage when it was last seen. A node that is down may have finished since.
    bool is_in_repair = false;
  };

  /// True if the predicate `are` holds for the host of every running node.
  [[nodiscard]] bool all_nodes(const std::function<bool(group::Host&)>& are) const;
  [[nodiscard]] bool are_settled(group::Host& host) const;
  void note_damage(std::uint32_t node);
  [[nodiscard]] bool is_needed(std::uint32_t node, const consensus::Membership& membership) const;

  Cluster& cluster_;
  std::vector<DiskHealth> disks_;  ///< by node
};

}  // namespace quorate::sim
