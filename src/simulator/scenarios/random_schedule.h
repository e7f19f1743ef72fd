#pragma once
// A random schedule for a few replicas of one protocol. Timers expire at any moment, and messages are lost, duplicated
// and delayed. Crashes lose any suffix of unconfirmed writes. Members are added and removed, and snapshots are sent.
// The cluster checks its invariants at every step. Afterwards a healed cluster must elect a leader, have every node as
// a member, and commit.
//
// Invariant: equal seeds give equal schedules. Owned by one test, on its thread.

#include <cstdint>
#include <string>

#include "simulator/scenarios/cluster.h"

namespace quorate::scenarios {

/// SplitMix64: gives the same numbers on every machine.
class Random {
 public:
  explicit Random(std::uint64_t seed) : state_(seed) {}
  std::uint64_t uniform(std::uint64_t sides) {
    std::uint64_t x = (state_ += 0x9E3779B97F4A7C15ULL);
    x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9ULL;
    x = (x ^ (x >> 27)) * 0x94D049BB133111EBULL;
    return (x ^ (x >> 31)) % sides;
  }

 private:
  std::uint64_t state_;
};

enum class Quorums : std::uint8_t {
  majorities,
  any_that_fit,  ///< random valid quorum sizes, for protocols in which they are configurable
};
[[nodiscard]] quorum::PhaseSizes draw_quorum_sizes(Quorums quorums, std::uint64_t voters, Random& random);

class RandomSchedule {
 public:
  /// With `records_text`, the cluster records every event as text.
  RandomSchedule(const consensus::Protocol& protocol, std::uint64_t seed, bool records_text,
                 Quorums quorums = Quorums::majorities, bool may_quiesce = false);

  void run(int steps);
  /// Heals all faults. Returns an empty string if the cluster recovers, and the status of its nodes otherwise.
  [[nodiscard]] std::string heal();
  /// Call this after heal() if the replicas may quiesce. Every replica must quiesce, and must know that all replicas
  /// have the whole log. Returns an empty string on success, and otherwise a description of the failure.
  [[nodiscard]] std::string run_until_quiesced();

  [[nodiscard]] Cluster& cluster() { return cluster_; }

 private:
  [[nodiscard]] consensus::Membership everybody() const;
  void change_members();
  consensus::Membership one_voter_away(const consensus::Membership& from);
  NodeId any_node() { return NodeId(1 + random_.uniform(count_)); }
  [[nodiscard]] bool may_lose_data(NodeId node) const;
  void damage(NodeId node);
  [[nodiscard]] bool waits_for_damaged() const;
  [[nodiscard]] bool is_needed(NodeId node, NodeId observer) const;
  void restart(NodeId node);
  void toggle_isolation(NodeId node);
  void act(std::uint64_t choice);
  void act_on_links_and_incarnations(std::uint64_t choice, NodeId node);
  void lose_link(NodeId node, NodeId other);
  void cut_log(NodeId node);
  [[nodiscard]] bool is_healthy() const;

  Random random_;
  Cluster cluster_;
  std::uint64_t count_;
  quorum::PhaseSizes quorum_sizes_;
  std::uint64_t proposals_ = 0;
  bool changes_members_ = false;
  bool may_quiesce_;
};

}  // namespace quorate::scenarios
