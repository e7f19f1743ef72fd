#pragma once
// One consensus group, the membership group, defines the cluster's members. This class makes another group (a
// "following group") mirror it: when a member joins, gets a vote or leaves, the following group makes the same change.
//
// The leader of the following group plans each change (MemberChange::Kind::follow). This class requests changes until
// the memberships are equal. So it needs no stored state, and the work continues after a restart or under a new leader.
//
// The leaders of both groups send requests, because either leader alone may be unable to do so. The following group's
// leader may have been removed, and then cannot know the current members. The membership group's leader may not be in
// the following group yet.
//
// Invariants:
//   1. A member only requests a membership that a read round has confirmed.
//   2. A request takes effect only on the membership that the following group had before that round. The round covers
//      the addition of all those members. So neither a lagging node nor a delayed request removes a current member.
// Owned by MemberSync, on the node's loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "env/timer.h"
#include "group/replica/replica.h"
#include "node/context/node_context.h"
#include "service/cluster_members.h"
#include "service/replicated_service.h"

namespace quorate::cluster {

/// A service whose consensus group follows the cluster's membership. The referenced objects outlive the
/// MembershipMirror.
struct FollowingService {
  GroupId group;
  std::string name;
  service::ReplicatedService& service;
  const group::Replica& replica;
  quorum::PhaseSizes quorum_sizes{};
};

class MembershipMirror {
 public:
  /// `mirrors` returns the number of mirrors on this node.
  MembershipMirror(node::NodeContext context, service::ClusterMembers& members, FollowingService follower,
                   std::function<std::size_t()> mirrors);
  ~MembershipMirror();
  MembershipMirror(const MembershipMirror&) = delete;
  MembershipMirror& operator=(const MembershipMirror&) = delete;

  [[nodiscard]] const FollowingService& follower() const { return follower_; }

 private:
  void compare(std::uint64_t);
  void on_confirmed(std::uint64_t, const service::Response& response);
  void on_changed(std::uint64_t, const service::Response& response);
  void compare_later();
  void compare_when_idle();

  const node::NodeContext context_;
  service::ClusterMembers& members_;
  const FollowingService follower_;
  const std::function<std::size_t()> mirrors_;
  env::Timer timer_{context_.loop, Callback<>::to<&MembershipMirror::compare>(this)};
  Ticket confirming_ = 0;
  Ticket changing_ = 0;
  consensus::Membership before_;  ///< the members of `follower_`'s group before the read round
};

}  // namespace quorate::cluster
