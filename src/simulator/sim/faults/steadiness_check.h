#pragma once
// The invariants of a cluster while its links are slow, but deliver in time:
//
//   V-14 no leader is deposed
//   V-15 no link is closed, or reported down
//   V-16 a node receives little more than the new data
//   V-17 no write fails, not even through a follower with a short dropout
//
// A group is exempt for a few election timeouts after a leadership transfer, or after a dropout of its leader. The
// links of a member with dropouts are exempt from V-15. A write may fail if its member gets a snapshot meanwhile,
// because that does not tell the result.
// Owned by the phase of slow_network.h.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "simulator/sim/cluster.h"
#include "simulator/world/observed_core.h"

namespace quorate::sim {

class SteadinessCheck final : public CoreObserver {
 public:
  explicit SteadinessCheck(Cluster& cluster) : cluster_(cluster) {}

  /// Forgets all earlier events, except for the written bytes. All members must run.
  void begin();
  void on_write_started(std::size_t bytes);
  void on_write_failed(const Server& member, GroupId group, Instant started, const std::string& error);
  void on_dropout(const Server& member, Duration time);
  /// The first of the invariants that was broken since begin(); empty if there is none.
  [[nodiscard]] std::string violation() const;

  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) override;

 private:
  void exempt(GroupId group, Duration time);
  [[nodiscard]] std::string check_links() const;
  [[nodiscard]] std::string check_bytes() const;

  Cluster& cluster_;
  Instant began_;
  std::uint64_t written_bytes_ = 0;
  std::map<GroupId, Instant> exempt_until_;
  std::map<ReplicaId, Instant> last_snapshots_;
  std::set<NodeId> with_dropouts_;
  std::uint64_t dropouts_ = 0;
  std::map<std::pair<NodeId, NodeId>, std::uint64_t> earlier_losses_;  ///< by node and peer
  std::string deposed_leader_;                                         ///< the first violation of V-14
  std::string failed_write_;                                           ///< the first violation of V-17
};

}  // namespace quorate::sim
