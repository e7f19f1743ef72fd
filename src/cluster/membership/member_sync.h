#pragma once
// Keeps the membership of all groups of a node in sync. One group, the membership group, decides who the members are
// (service/cluster_members.h), and the other groups copy its membership.
//
// A script that replaces servers moves to the next one as soon as the new server reports that it is ready. So a member
// must not report readiness before it is a voter in every group. Otherwise a group could lose its majority permanently
// when the next disk is replaced.
//
// Invariants:
//   1. For a new member, lacks_votes() is true until every group has committed it as a voter and no longer depends on
//      an unreachable former member. It is always false for a learner that will not be promoted.
//   2. lacks_votes() is always false for a member that is already a voter in every group at startup. So a restart never
//      waits for a membership change.
// Owned by the node, on its loop. It outlives the services; call close() before they are destroyed.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/membership/membership_mirror.h"
#include "env/timer.h"
#include "node/context/node_context.h"
#include "service/cluster_members.h"
#include "service/node_groups.h"

namespace quorate::cluster {

class MemberSync final : public service::NodeGroups {
 public:
  explicit MemberSync(node::NodeContext context) : context_(std::move(context)) {}
  ~MemberSync() override { close(); }
  MemberSync(const MemberSync&) = delete;
  MemberSync& operator=(const MemberSync&) = delete;

  /// Sets the service that owns the membership. Not called if the membership is fixed.
  void set_members(service::ClusterMembers& members) { members_ = &members; }
  using Needs = std::function<std::optional<std::string>(NodeId member)>;
  /// Sets the function that tells why a member is still needed, if it is. It must consult all services of the node.
  void set_needs(Needs needs) { needs_ = std::move(needs); }
  /// Makes the service's group follow the cluster's membership. Call after set_members().
  void add(FollowingService service);
  void add_disabled(consensus::Membership members) { disabled_.emplace_back().status.membership = std::move(members); }
  /// Stops syncing the membership of `group`. Does nothing if the group was not added.
  void remove(GroupId group);
  /// Starts syncing the membership; call it after all groups have been added. `joined` is called once, as soon as
  /// is_joining() is false: immediately, if this node is already a member.
  void start(std::function<void()> joined);
  /// Ends all use of the services and their replicas.
  void close();

  /// The service that owns the membership. Call only after set_members().
  [[nodiscard]] service::ClusterMembers& members() const { return *members_; }
  /// The attributes that the members have published. Empty if the membership is fixed.
  [[nodiscard]] service::PublishedMembers published() const;
  /// Explains why this member is not yet a voter in every group in which it should be; nullopt if it is. Call only
  /// after set_members().
  [[nodiscard]] std::optional<std::string> missing_vote() const;

  // service::NodeGroups
  [[nodiscard]] std::vector<service::FollowingGroup> following() const override;
  [[nodiscard]] std::vector<service::FollowingGroup> disabled() const override { return disabled_; }
  [[nodiscard]] bool lacks_votes() const override { return lacks_votes_; }
  [[nodiscard]] bool is_joining() const override { return lacks_votes_ && is_new_; }
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const override {
    return needs_ ? needs_(member) : std::nullopt;
  }

 private:
  [[nodiscard]] bool is_observer() const;
  [[nodiscard]] bool had_votes_at_start() const;
  void on_tick(std::uint64_t);

  const node::NodeContext context_;
  service::ClusterMembers* members_ = nullptr;
  std::vector<std::unique_ptr<MembershipMirror>> followers_;
  std::vector<service::FollowingGroup> disabled_;
  Needs needs_;
  std::function<void()> joined_;  ///< the callback given to start(); cleared once it has been called
  bool lacks_votes_ = false;
  bool is_new_ = false;
  Instant next_notice_;
  env::Timer timer_{context_.loop, Callback<>::to<&MemberSync::on_tick>(this)};
};

}  // namespace quorate::cluster
