// Tests MemberSync and its MembershipMirrors.

#include "cluster/membership/member_sync.h"

#include <gtest/gtest.h>

#include "cluster/membership/members_for_test.h"
#include "service/change_safety_checks.h"

namespace quorate::cluster::member_sync_test {
namespace {

using consensus::CoreStatus;
using consensus::Role;
using service::Outcome;

// The status of a group, from the view of member 1.
const CoreStatus kVoter{.membership = {node_ids({1, 2, 3}), {}, {}}};
const CoreStatus kLearner{.membership = {node_ids({2, 3}), {}, node_ids({1})}};
const CoreStatus kJoint{.membership = {node_ids({1, 2, 3}), node_ids({2, 3}), {}}};
const CoreStatus kUncommitted{.membership = kVoter.membership, .is_changing_members = true};
const CoreStatus kWeighted{.membership = {node_ids({2}), {}, node_ids({1, 3}), {{0, NodeId(2), 1}}}};
const CoreStatus kWithFormerVoter{.membership = {node_ids({1, 2, 3, 4}), {}, {}}};

TEST(member_sync, only_a_member_that_lacks_a_vote_at_its_start_waits) {
  enum class State : std::uint8_t { ready, lacks_votes, joining };
  const struct {
    const char* description;
    CoreStatus cluster;
    std::optional<CoreStatus> group;
    bool will_vote;
    State state;
  } rows[] = {
      {"a voter restarts during a change", kUncommitted, std::nullopt, false, State::ready},
      {"the same with another group", kUncommitted, kUncommitted, false, State::ready},
      {"a group with weights has no place for it", kUncommitted, kWeighted, false, State::ready},
      {"removed, but still a voter of a group", {}, kJoint, true, State::ready},
      {"an observer", kLearner, kLearner, false, State::ready},
      {"a voter with a new service", kVoter, kLearner, false, State::lacks_votes},
      {"the group is still promoting it", kVoter, kJoint, false, State::lacks_votes},
      {"a new member", kLearner, std::nullopt, true, State::joining},
      {"a new member, and a group with weights", kLearner, kWeighted, true, State::joining},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    ThreeMembers node;
    node.members.own = row.cluster;
    node.members.addresses[0].will_vote = row.will_vote;
    if (row.group) {
      node.add_follower() = *row.group;
    }
    int joins = 0;
    node.sync.start([&] { ++joins; });
    node.run(5);
    EXPECT_EQ(node.sync.lacks_votes(), row.state != State::ready);
    EXPECT_EQ(node.sync.is_joining(), row.state == State::joining);
    EXPECT_EQ(joins, row.state == State::joining ? 0 : 1);
    EXPECT_EQ(node.notices.size(), row.state == State::ready ? 0U : 1U);

    node.members.own = node.follower.own = kVoter;
    node.run(1);
    EXPECT_FALSE(node.sync.lacks_votes() || node.sync.is_joining());
    EXPECT_EQ(joins, 1);
  }
}

TEST(member_sync, a_new_member_has_joined_when_every_group_has_committed_its_vote) {
  const struct {
    const char* description;
    CoreStatus cluster;
    CoreStatus group;
    bool has_joined;
    NodeId down{};
    bool will_vote = true;
  } rows[] = {
      {"a voter everywhere", kVoter, kVoter, true},
      {"a learner of the cluster", kLearner, kVoter, false},
      {"the cluster is joint", kJoint, kVoter, false},
      {"the cluster has not committed", kUncommitted, kVoter, false},
      {"a learner of the group", kVoter, kLearner, false},
      {"the group is joint", kVoter, kJoint, false},
      {"the group has not committed", kVoter, kUncommitted, false},
      {"a group with weights has no place for it", kVoter, kWeighted, true},
      {"the group has a former member that is down", kVoter, kWithFormerVoter, false, NodeId(4)},
      {"only a present member is down", kVoter, kWithFormerVoter, true, NodeId(3)},
      {"it turns out to be an observer", kLearner, kLearner, true, NodeId(), false},
  };
  for (const auto& row : rows) {
    ThreeMembers node;
    node.members.own = node.add_follower() = {};
    node.members.addresses.clear();
    bool has_joined = false;
    node.sync.start([&] { has_joined = true; });
    node.members.own = row.cluster;
    node.members.addresses = {{NodeId(1), "http://a:1", row.will_vote}};
    node.members.down = {row.down};
    node.follower.own = row.group;
    node.run(1);
    EXPECT_EQ(has_joined, row.has_joined) << row.description;
  }
}

TEST(member_sync, passes_on_names_and_needs_if_it_has_a_source_for_them) {
  ThreeMembers node;
  node.sync.set_needs([](NodeId) { return "it has data"; });
  EXPECT_EQ(node.sync.needs(NodeId(2)), "it has data");
  EXPECT_EQ(node.sync.published().size(), 3U);

  MemberSync fixed(node.context);
  fixed.start([] {});
  EXPECT_FALSE(fixed.lacks_votes() || fixed.needs(NodeId(2)));
  EXPECT_TRUE(fixed.published().empty());
}

TEST(membership_mirror, either_leader_requests_a_confirmed_and_final_membership) {
  const struct {
    const char* description;
    bool is_requested;
    Role in_cluster = Role::leader;
    Role in_group = Role::follower;
    CoreStatus cluster = kVoter;
    Outcome confirmation = Outcome::ok;
  } rows[] = {
      {"the cluster's leader", true},
      {"the group's leader", true, Role::follower, Role::leader},
      {"neither leader", false, Role::follower},
      {.description = "no difference", .is_requested = false, .cluster = kLearner},
      {.description = "uncommitted", .is_requested = false, .cluster = kUncommitted},
      {.description = "joint", .is_requested = false, .cluster = kJoint},
      {.description = "possibly stale", .is_requested = false, .confirmation = Outcome::timed_out},
  };
  const service::MemberChange follow{
      .kind = service::MemberChange::Kind::follow, .voters = node_ids({1, 2, 3}), .expected = kLearner.membership};
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    ThreeMembers node;
    node.members.own = row.cluster;
    node.members.own.role = row.in_cluster;
    node.add_follower() = {.role = row.in_group, .membership = kLearner.membership};
    node.run(1);
    if (!node.members.pending.empty()) {
      node.members.respond(row.confirmation);
    }
    node.run(1);
    EXPECT_EQ(node.follower.requests.changes, std::vector(row.is_requested ? 1 : 0, follow));
    node.sync.close();
    EXPECT_TRUE(node.members.pending.empty() && node.follower.requests.pending.empty());
  }
}

TEST(membership_mirror, a_lagging_node_does_not_remove_a_member_that_was_added_during_its_read_round) {
  ThreeMembers node;
  node.step_down();
  node.add_follower() = {.role = Role::leader, .membership = kWithFormerVoter.membership};
  node.run(1);
  const consensus::Membership newer{node_ids({1, 2, 3}), {}, node_ids({5})};
  node.follower.own.membership = newer;
  node.members.respond(Outcome::ok);
  EXPECT_EQ(service::plan_member_change(node.follower.requests.changes.at(0), {.membership = newer}).target, newer);
}

}  // namespace
}  // namespace quorate::cluster::member_sync_test
