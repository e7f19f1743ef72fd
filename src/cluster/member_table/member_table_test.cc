#include "cluster/member_table/member_table.h"

#include <gtest/gtest.h>

namespace quorate::cluster {
namespace {

TEST(MemberTable, ListsAGroupOnceAndOnlyWithThePresentMembers) {
  const std::vector<consensus::MemberUrls> initial_members{{NodeId(1), "a"}, {NodeId(2), "b"}};
  const consensus::Membership both{.voters = {NodeId(1)}, .learners = {NodeId(2)}};
  const consensus::Membership second{.voters = {NodeId(2)}};
  MemberTable table;
  table.apply(MemberTable::publication(NodeId(1), 1, {"a"}, initial_members).view());
  table.apply(MemberTable::listing(GroupId(7), second).view());
  EXPECT_TRUE(table.groups().empty());

  table.apply(MemberTable::listing(GroupId(7), both).view());
  table.apply(MemberTable::command_of(second.voters, {}).view());
  table.apply(MemberTable::listing(GroupId(7), second).view());
  table.apply(MemberTable::listing(GroupId(8), both).view());
  table.apply(MemberTable::listing(GroupId(9), second).view());
  const ListedGroups expected{{GroupId(7), both}, {GroupId(9), second}};
  EXPECT_EQ(table.groups(), expected);

  MemberTable loaded;
  ASSERT_TRUE(loaded.load(table.save().view()));
  EXPECT_EQ(loaded.groups(), expected);
}

class PlacedGroup : public testing::Test {
 protected:
  PlacedGroup() {
    const std::vector<consensus::MemberUrls> initial_members{{a, "a"}, {b, "b"}, {c, "c"}};
    table.apply(MemberTable::publication(a, 3, {"a"}, initial_members).view());
    place(0, {a, b});
  }
  void place(std::uint64_t epoch, std::vector<NodeId> voters) {
    table.apply(MemberTable::placing(group, epoch, {.voters = std::move(voters)}).view());
  }
  /// Reads the placement from a saved table.
  GroupPlacement placed() {
    MemberTable loaded;
    EXPECT_TRUE(loaded.load(table.save().view()));
    return *loaded.placement_of(group);
  }

  const NodeId a{1}, b{2}, c{3};
  const GroupId group{7};
  MemberTable table;
};

TEST_F(PlacedGroup, AFormerHostStaysUntilTheMoveSettlesAndReturnsOnlyAfterItsRelease) {
  place(1, {b, c});
  table.apply(MemberTable::settling(group, 1).view());
  EXPECT_TRUE(placed().is_host(a)) << "the settlement of an earlier epoch is ignored";
  table.apply(MemberTable::settling(group, 2).view());
  EXPECT_FALSE(placed().is_host(a));
  place(2, {a});
  EXPECT_FALSE(placed().is_host(a));
  table.apply(MemberTable::releasing(group, 2, a).view());
  place(2, {a});
  EXPECT_EQ(placed().wanted.voters, std::vector{a});
  EXPECT_EQ(table.groups().at(group).voters, (std::vector{a, b})) << "the initial members never change";
}

TEST_F(PlacedGroup, ALateCommandAnUnknownMemberAndADeletedGroupChangeNothing) {
  place(0, {c});
  place(1, {NodeId(4)});
  EXPECT_EQ(placed().epoch, 1U);
  place(1, {});
  place(2, {a});
  EXPECT_TRUE(placed().is_deleted());
}

TEST_F(PlacedGroup, ASurvivorKeepsAGroupThatWasMovingAwayFromIt) {
  place(1, {c});
  table.apply(MemberTable::command_of(std::vector{a}, {}).view());
  EXPECT_EQ(placed().wanted.voters, std::vector{a});
}

TEST_F(PlacedGroup, AGroupThatTheSurvivorDoesNotHostIsDeleted) {
  table.apply(MemberTable::command_of(std::vector{c}, {}).view());
  EXPECT_TRUE(placed().is_deleted());
}

}  // namespace
}  // namespace quorate::cluster
