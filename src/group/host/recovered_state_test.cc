#include "group/host/recovered_state.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

wal::RecoveredGroup log_from(std::uint64_t discarded, std::uint64_t last) {
  wal::RecoveredGroup group;
  group.group = GroupId(7);
  group.discarded = {LogIndex(discarded), Term(1)};
  consensus::Membership membership;
  membership.voters = {NodeId(1), NodeId(4)};
  membership.learners = {NodeId(9)};
  group.discarded_blob = consensus::encode_membership(membership);
  for (std::uint64_t i = discarded + 1; i <= last; ++i) {
    group.entries.push_back({{LogIndex(i), Term(2)}, 1, Buffer::copy_of("x")});
  }
  return group;
}

TEST(RecoveredState, LogAndRecordsThatFitTogetherAreUsed) {
  const wal::RecoveredGroup group = log_from(10, 15);
  for (const std::uint64_t applied : {10U, 12U, 15U}) {
    const auto state = make_persisted_state(GroupId(7), &group, LogIndex(applied), false);
    ASSERT_TRUE(state.has_value()) << applied;
    EXPECT_EQ(state->applied, LogIndex(applied));
    EXPECT_EQ(state->discarded.index, LogIndex(10));
    EXPECT_EQ(state->log.size(), 5U);
    EXPECT_TRUE(state->log[0].payload.empty()) << "a core keeps no commands";
    EXPECT_EQ(state->membership.voters, (std::vector<NodeId>{NodeId(1), NodeId(4)}));
    EXPECT_EQ(state->membership.learners, (std::vector<NodeId>{NodeId(9)}));
  }
}

// N-02.
TEST(RecoveredState, AGapBetweenRecordsAndLogIsRefused) {
  const wal::RecoveredGroup group = log_from(10, 15);
  const auto state = make_persisted_state(GroupId(7), &group, LogIndex(9), false);
  ASSERT_FALSE(state.has_value());
  EXPECT_EQ(state.error().code, ErrorCode::corrupt);
  EXPECT_NE(state.error().text.find("group 7: the log begins after index 10"), std::string::npos);
}

TEST(RecoveredState, RecordsAheadOfTheLogAreRefused) {
  const wal::RecoveredGroup group = log_from(10, 15);
  EXPECT_FALSE(make_persisted_state(GroupId(7), &group, LogIndex(16), false).has_value());
  EXPECT_FALSE(make_persisted_state(GroupId(7), nullptr, LogIndex(1), false).has_value());
  EXPECT_TRUE(make_persisted_state(GroupId(7), nullptr, LogIndex(), false).has_value());
}

TEST(RecoveredState, ConfigurationsKeepTheirPayloadAndDamageIsRefused) {
  wal::RecoveredGroup group = log_from(0, 3);
  group.entries[1].kind = 2;
  const auto state = make_persisted_state(GroupId(7), &group, LogIndex(), true);
  ASSERT_TRUE(state.has_value());
  EXPECT_TRUE(state->uncertain_tail);
  EXPECT_EQ(state->log[1].payload.view(), "x");
  group.entries[1].kind = 3;
  EXPECT_FALSE(make_persisted_state(GroupId(7), &group, LogIndex(), false).has_value());
  group = log_from(0, 3);
  group.entries[2].id.index = LogIndex(2);
  EXPECT_FALSE(make_persisted_state(GroupId(7), &group, LogIndex(), false).has_value());
  group = log_from(0, 3);
  group.discarded_blob = Buffer::copy_of("\x02\x05\x04");
  EXPECT_FALSE(make_persisted_state(GroupId(7), &group, LogIndex(), false).has_value());
}

TEST(RecoveredState, TheCriticalFieldOfANewerMembershipIsNamed) {
  const auto extended = [](const Buffer& membership) {
    codec::Writer writer;
    writer.bytes(membership.view());
    codec::write_critical_field(writer, 4, 9, "");
    return writer.take_buffer();
  };
  const auto error_of = [](const wal::RecoveredGroup& group) {
    const auto state = make_persisted_state(GroupId(7), &group, LogIndex(10), false);
    EXPECT_EQ(state.error().code, ErrorCode::newer_format);
    return state.error().text;
  };
  wal::RecoveredGroup group = log_from(10, 12);
  group.entries[1].kind = 2;
  group.entries[1].payload = extended(group.discarded_blob);
  EXPECT_TRUE(
      error_of(group).starts_with("group 7: the membership at index 12 has field 4, which version 9 has added"));
  group = log_from(10, 12);
  group.discarded_blob = extended(group.discarded_blob);
  EXPECT_TRUE(error_of(group).starts_with("group 7: the membership at the beginning of the log has field 4"));
}

}  // namespace
}  // namespace quorate::group
