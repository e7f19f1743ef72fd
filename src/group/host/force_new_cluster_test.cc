#include "group/host/force_new_cluster.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

consensus::Membership members(std::vector<NodeId> voters) {
  return {.voters = std::move(voters), .outgoing_voters = {}, .learners = {}};
}

TEST(SoleMember, TheChangeIsTheLastEntryAndIsMadeOnce) {
  wal::RecoveredGroup group{.group = GroupId(1), .discarded = {LogIndex(9), Term(4)}};
  group.entries.push_back({.id = {LogIndex(10), Term(4)}, .kind = 0, .payload = Buffer::copy_of("a put")});
  LogRepair repair;
  make_sole_member(NodeId(2), members({NodeId(1), NodeId(2), NodeId(3)}), group, repair);
  ASSERT_EQ(group.entries.size(), 2U);
  EXPECT_EQ(group.entries[1].id, (EntryId{LogIndex(11), Term(4)}));
  EXPECT_EQ(consensus::decode_configuration(group.entries[1].payload.view())->membership, members({NodeId(2)}));
  ASSERT_EQ(repair.ops.size(), 1U);
  EXPECT_EQ(repair.ops[0].entry.id, group.entries[1].id);

  make_sole_member(NodeId(2), members({NodeId(1), NodeId(2), NodeId(3)}), group, repair);
  EXPECT_EQ(group.entries.size(), 2U) << "a restart with the same flag changes nothing";
}

TEST(SoleMember, ALogWithAGapIsCommittedUpToThatGap) {
  wal::RecoveredGroup group{
      .group = GroupId(1), .state = Buffer::copy_of("a promise"), .discarded = {LogIndex(9), Term(4)}};
  for (const std::uint64_t index : {10U, 13U, 14U}) {
    group.entries.push_back({.id = {LogIndex(index), Term(4)}});
  }
  LogRepair repair;
  const GroupConfig config{.core = {.self = NodeId(2)}};
  EXPECT_EQ(commit_as_sole_member(config, group, repair), LogIndex(11));
  EXPECT_EQ(group.entries.size(), 2U);
  ASSERT_EQ(repair.ops.size(), 3U);
  EXPECT_EQ(repair.ops[0].kind, wal::LogOp::Kind::truncate_from);
  EXPECT_EQ(repair.ops[0].entry.id.index, LogIndex(11));
}

}  // namespace
}  // namespace quorate::group
