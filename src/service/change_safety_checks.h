#pragma once
// Plans a membership change on the leader: the next membership, or the reason for a refusal.
//
// The checks are those of etcd's --strict-reconfig-check: after the change, a quorum must have started and must have
// been connected for some time. An added voter begins as a learner, which the leader promotes when it has caught up. So
// no quorum ever waits for a process that was not started yet. The quorum sizes must fit the new number of voters.
// A voter may leave only if that is also safe for every group that follows this one. Pure.

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "consensus/contract/core.h"
#include "consensus/contract/entry.h"
#include "consensus/quorum/phase_sizes.h"
#include "service/change_request.h"
#include "service/node_groups.h"
#include "service/response.h"

namespace quorate::service {

/// The leader's view of the group when it plans a change.
struct MemberView {
  consensus::Membership membership;  ///< the current membership; never a joint one
  quorum::PhaseSizes quorum_sizes;
  LogIndex commit;
  std::vector<consensus::MemberUrls> member_urls;
  std::vector<consensus::MemberProgress> progress;
  std::function<bool(NodeId)> has_started;  ///< the member has published its name and client URLs
  std::function<bool(NodeId)> is_linked;    ///< the member is connected now; always true for this node
  /// True if the member has been connected for ServiceConfig::steady_link_after. Always true for this node itself.
  std::function<bool(NodeId)> is_steady;
  std::function<bool(NodeId)> is_gone;  ///< the member has been disconnected for a long time
  bool is_strict = true;                ///< ServiceConfig::strict_reconfiguration; applies to additions and removals
  std::vector<FollowingGroup> following{};  ///< the other groups of this node, if they follow this one
  std::vector<FollowingGroup> disabled{};   ///< see NodeGroups::disabled()
  /// Returns why a service still needs a member, if one does. If null, no member is needed.
  std::function<std::optional<std::string>(NodeId)> needs{};
};

struct MemberPlan {
  Outcome refusal = Outcome::ok;
  /// True if the change was refused only because it is unsafe for another group that mirrors this group's membership. A
  /// retry may succeed in a moment.
  bool is_unsafe_for_other_group = false;
  consensus::Membership target;
  std::vector<consensus::MemberUrls> member_urls;  ///< the URLs of all members before or after the change, ascending
  std::string reason{};                            ///< why the member is needed; only for Outcome::member_is_needed
};

/// True if `group` matches `voters` and `learners`, the members of the group that it follows, as closely as it can. A
/// group with weights keeps its initial number of voters: a new voter can only replace one that has left.
[[nodiscard]] bool follows(const consensus::Membership& group, const std::vector<NodeId>& voters,
                           const std::vector<NodeId>& learners);

/// True if `group` has committed a membership that matches `members`, the membership of the group that it follows.
[[nodiscard]] bool is_in_step(const consensus::CoreStatus& group, const consensus::Membership& members);

/// True if the voters of `group` for which `counts` holds can elect a leader and commit.
[[nodiscard]] bool has_quorum(const FollowingGroup& group, const std::function<bool(NodeId)>& counts);

/// True if the `committed` membership already reflects `change`. Always false for `update`, which changes only URLs.
[[nodiscard]] bool has_happened(const MemberChange& change, const consensus::Membership& committed);

/// Returns the voter that should take over from the leader `self` if `self` was removed from the cluster, because new
/// members may not know how to reach `self`. None if `self` was not removed, or if no other voter can lead.
/// Used for groups that mirror the cluster's membership.
[[nodiscard]] NodeId successor_of(NodeId self, const MemberChange& change, const MemberView& view);

[[nodiscard]] MemberPlan plan_member_change(const MemberChange& change, const MemberView& view);

}  // namespace quorate::service
