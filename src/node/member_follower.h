#pragma once
// Gives the members of the cluster to another group. A member that joins, gets a vote or leaves in the group that
// decides does so in the other group too.
//
// Each change is one of the other group, planned by its leader (MemberChange::Kind::follow). This class asks for it,
// again and again until the memberships are equal. So it needs no memory of its own, and a new leader or a restart
// simply goes on.
//
// The leaders of both groups ask. That of the other group may have been removed, and then it cannot know the present
// members. That of the group that decides may not be a member of the other group yet.
//
// Invariant: a member asks only for a membership that a read round has confirmed. So a node that is behind never brings
// back a former member.
// Owned by the roster, on the node's loop.

#include <cstdint>
#include <string>

#include "group/replica/replica.h"
#include "node/surroundings.h"
#include "service/cluster_members.h"
#include "service/replicated_service.h"

namespace quorate::node {

/// A service in a group of its own. Its objects outlive the follower.
struct FollowingService {
  GroupId group;
  std::string name;
  service::ReplicatedService& service;
  const group::Replica& replica;
  quorum::PhaseSizes quorum_sizes{};
};

class MemberFollower {
 public:
  MemberFollower(Surroundings around, service::ClusterMembers& members, FollowingService follower);
  ~MemberFollower();
  MemberFollower(const MemberFollower&) = delete;
  MemberFollower& operator=(const MemberFollower&) = delete;

  [[nodiscard]] const FollowingService& follower() const { return follower_; }

 private:
  void compare(std::uint64_t);
  void on_confirmed(std::uint64_t, const service::Answer& answer);
  void on_changed(std::uint64_t, const service::Answer& answer);
  void compare_later();

  const Surroundings around_;
  service::ClusterMembers& members_;
  const FollowingService follower_;
  env::TimerId timer_ = 0;
  service::Ticket confirming_ = 0;
  service::Ticket changing_ = 0;
  consensus::Membership before_;  ///< the following group's members when the change was requested
};

}  // namespace quorate::node
