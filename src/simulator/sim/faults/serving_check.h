#pragma once
// Invariant V-13, for a cluster with a healthy majority (docs/internals/design/faults.md#the-serving-state):
//
//   1. Within a bound, a member that reaches this majority applies a committed change, or has sent its clients away.
//   2. Within a bound, a member that is current serves.
//
// The products' own checks show that a connected client sees what its member has applied. The functions are blocking.

#include <memory>
#include <string>
#include <vector>

#include "simulator/sim/cluster.h"

namespace quorate::sim {

class ServingCheck {
 public:
  /// Connects the products' idle clients to `suspect`, the member that is about to get a fault.
  ServingCheck(Cluster& cluster, Server& suspect);

  /// Call it more often than sessions time out.
  void keep_clients_alive();
  /// Checks part 1 for `member`, and for all that `healthy` have applied by now. Returns the violation, or "".
  [[nodiscard]] std::string check_no_frozen_client(const Server& member, const std::vector<const Server*>& healthy);
  /// Checks part 2 for a member without a fault. Returns the violation, or "".
  [[nodiscard]] std::string check_serves(const Server& member);

 private:
  [[nodiscard]] bool has_sent_clients_away(const Server& member, GroupId group) const;

  Cluster& cluster_;
  const Server& suspect_;
  std::vector<std::unique_ptr<IdleClient>> clients_;
};

}  // namespace quorate::sim
