#pragma once
// The other groups of a node, as the service of one group sees them.
//
// Implemented by cluster::MemberSync, which outlives the services. On the node's loop.

#include <optional>
#include <string>
#include <vector>

#include "consensus/contract/core.h"
#include "consensus/quorum/phase_sizes.h"

namespace quorate::service {

/// The local replica's view of a group whose membership is kept equal to the cluster's.
struct FollowingGroup {
  consensus::CoreStatus status;
  quorum::PhaseSizes quorum_sizes{};
};

class NodeGroups {
 public:
  virtual ~NodeGroups() = default;

  [[nodiscard]] virtual std::vector<FollowingGroup> following() const = 0;
  /// The groups of the services that have data on this node, but are disabled. Only their membership is known.
  [[nodiscard]] virtual std::vector<FollowingGroup> disabled() const = 0;
  /// True while this member is waiting to become a voter in some group. Once false, it stays false.
  [[nodiscard]] virtual bool lacks_votes() const = 0;
  /// True if lacks_votes(), and this member was a voter in no group when it started. This distinguishes a new member
  /// from an existing member that has just enabled a new service.
  [[nodiscard]] virtual bool is_joining() const = 0;
  /// The reason why a service of this node still needs `member`, if any.
  [[nodiscard]] virtual std::optional<std::string> needs(NodeId member) const = 0;
};

}  // namespace quorate::service
