#pragma once
// A random schedule for a few replicas of a protocol without a log. Many proposers compete for few cells.
// Messages are lost, duplicated and delayed, and timers expire at any moment. Single nodes or all of them crash and
// lose any suffix of unconfirmed writes. Disks lose durable data.
// The cluster checks its invariants at every step. Afterwards a healed cluster must decide every cell, and every node
// must know the values.
//
// Invariant: equal seeds give equal schedules. Owned by one test, on its thread.

#include <cstdint>
#include <string>

#include "simulator/scenarios/cluster.h"
#include "simulator/scenarios/random_schedule.h"

namespace quorate::scenarios {

class CellSchedule {
 public:
  /// With `records_text`, the cluster records every event as text.
  CellSchedule(const consensus::Protocol& protocol, std::uint64_t seed, bool records_text,
               Quorums quorums = Quorums::majorities);

  void run(int steps);
  /// Heals all faults. Returns an empty string if the cluster recovers, and the status of its nodes otherwise.
  [[nodiscard]] std::string heal();

  [[nodiscard]] Cluster& cluster() { return cluster_; }

 private:
  NodeId any_node() { return NodeId(1 + random_.uniform(count_)); }
  std::string any_cell() { return "k" + std::to_string(first_cell_ + random_.uniform(cells_)); }
  void act(std::uint64_t choice);
  void send_request();
  void change_network(std::uint64_t choice);
  void end_or_begin_incarnation(NodeId node);
  void crash(NodeId node);
  void damage(NodeId node);
  void restart(NodeId node);
  [[nodiscard]] bool is_unsure(NodeId node) const;
  [[nodiscard]] bool is_healthy() const;

  Random random_;
  Cluster cluster_;
  std::uint64_t count_;
  std::uint64_t cells_;
  quorum::PhaseSizes quorum_sizes_;
  std::uint64_t first_cell_ = 1;  ///< cells with lower numbers are no longer used
  std::uint64_t proposals_ = 0;
  std::set<NodeId> uncertain_;  ///< nodes whose log had an uncertain tail at their last start
};

}  // namespace quorate::scenarios
