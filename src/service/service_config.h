#pragma once
// Settings of a group's service that do not depend on its state machine.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "base/version.h"
#include "consensus/quorum/phase_sizes.h"

namespace quorate::service {

class NodeGroups;      // service/node_groups.h
struct RequestBudget;  // service/request_budget.h
struct ServedGroups;   // service/serving/served_group.h

struct ServiceConfig {
  Version version = kNewestVersion;                    ///< the version that this node runs
  Duration request_timeout = std::chrono::seconds(7);  ///< 5 s + 2 x election timeout
  bool caps_deadlines = true;  ///< if false, `request_timeout` applies only to reads and writes without a deadline
  std::size_t max_request_bytes = 1'572'864;
  std::size_t max_pending_requests = 20'000;
  std::size_t max_pending_bytes = 256U << 20;
  /// The bytes of large writes that a member passes on at once: a third of what a leader takes. A busy leader would
  /// refuse further writes, and they would fill the link to it again and again.
  [[nodiscard]] std::size_t max_forwarded_bytes() const { return max_pending_bytes / 12; }
  RequestBudget* request_budget = nullptr;  ///< shared by all groups of the node; null if there is only one group
  /// If more entries than this are committed but not yet applied, writes are throttled or refused.
  std::uint64_t max_unapplied_entries = 5'000;
  quorum::PhaseSizes quorum_sizes;  ///< must equal CoreConfig::quorum_sizes
  /// Refuse a membership change that could leave the group without a quorum (etcd's --strict-reconfig-check).
  bool strict_reconfiguration = true;
  /// The strict reconfiguration check counts a member as connected only after its link has been up for this long.
  Duration steady_link_after = std::chrono::seconds(5);
  /// True if this group mirrors the membership of another group (MemberChange::Kind::follow), which alone decides which
  /// members vote.
  bool follows_members = false;
  /// Requests, attempts and messages get numbers above this one. A service that replaces another of its group within
  /// one process must continue after RequestEngine::last_sequence(), or old entries would complete its requests.
  std::uint64_t first_sequence = 0;
  /// Access to the node's other groups; null if this group is alone on its node.
  const NodeGroups* node_groups = nullptr;
  Duration election_timeout = std::chrono::milliseconds(1000);
  Duration expiry_check_interval = std::chrono::milliseconds(500);
  std::size_t expiries_per_check = 500;
  /// A member that is behind the others by this time sends its clients away. It is well below the usual session
  /// timeouts.
  Duration max_lag = std::chrono::seconds(3);
  /// Where the service registers with its node. If null, the member never notices a lag.
  ServedGroups* served_groups = nullptr;
  /// The highest cluster version that the operator allows; 0: any. It never lowers the cluster version.
  Version max_cluster_version = 0;

  /// The version that a member publishes if it runs `running`. The cluster version rises to the lowest published one.
  [[nodiscard]] Version allowed_version(Version running) const {
    return max_cluster_version == 0 ? running : std::min(running, max_cluster_version);
  }

  /// A long election timeout means a slow network, where a longer lag is normal.
  [[nodiscard]] Duration effective_max_lag() const { return std::max(max_lag, election_timeout); }
};

}  // namespace quorate::service
