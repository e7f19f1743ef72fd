#include "node/member_table.h"

#include <gtest/gtest.h>

namespace quorate::node {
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

}  // namespace
}  // namespace quorate::node
