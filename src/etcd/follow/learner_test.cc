#include "etcd/follow/learner.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

class LearnerTest : public ::testing::Test, public World {
 protected:
  using Type = RaftMessage::Type;

  /// The seed has the entries up to 10.
  LearnerTest() { EXPECT_EQ(append(10, {}, 10), "ack 10"); }

  /// Returns the learner's responses.
  std::string deliver(RaftMessage message) {
    learner.handle(std::move(message));
    std::vector<std::string> responses;
    for (const RaftMessage& response : learner.flush()) {
      const std::string index = std::to_string(response.index);
      std::string text = "ack " + index;
      if (response.type == Type::heartbeat_response) {
        text = "alive";
      } else if (response.is_rejection) {
        text = "reject " + index + ", have " + std::to_string(response.reject_hint);
      }
      responses.push_back(text);
    }
    return quorate::join(responses, ", ");
  }
  std::string append(std::uint64_t previous, std::vector<EtcdEntry> entries, std::uint64_t commit) {
    return deliver({Type::append, kLearner, 1, term, previous, std::move(entries), commit});
  }
  std::string heartbeat(std::uint64_t commit = 0) {
    return deliver({Type::heartbeat, kLearner, 1, term, 0, {}, commit});
  }
  std::string stop_reason() { return learner.status().stop_reason.value_or(Error()).text; }
  /// A raftpb.ConfChange; the type 0 adds a voter.
  static std::string member_change(std::uint32_t type, std::uint64_t member) {
    return codec::FieldWriter().number(2, type).number(3, member).take();
  }

  std::uint64_t term = 2;
  Learner learner{kLearner, Spool::open(files, {}).value()};
};

TEST_F(LearnerTest, AcknowledgesAndSpoolsOnlyCommittedEntries) {
  EXPECT_EQ(append(10, entries_between(11, 13), 10), "");
  EXPECT_EQ(append(13, {}, 12), "ack 12");
  EXPECT_EQ(learner.read(10).value().size(), 2U);
}

TEST_F(LearnerTest, RespondsOnlyToTheCurrentLeaderAndNeverVotes) {
  constexpr Type kVoteRequest{5};
  EXPECT_EQ(deliver({.type = Type::heartbeat, .to = kLearner + 1, .term = term}), "");
  EXPECT_EQ(deliver({.type = Type::heartbeat, .to = kLearner, .term = term - 1}), "");
  EXPECT_EQ(deliver({.type = kVoteRequest, .to = kLearner, .term = term + 1}), "");
  EXPECT_EQ(heartbeat(), "alive");
}

TEST_F(LearnerTest, ForgetsTheUncommittedEntriesOfAnEarlierTerm) {
  append(10, entries_between(11, 11, "old"), 10);
  ++term;
  EXPECT_EQ(append(11, {}, 11), "reject 11, have 10");
  EXPECT_EQ(append(10, entries_between(11, 11, "new"), 11), "ack 11");
  EXPECT_EQ(learner.read(10).value().at(0).data, "new");
}

TEST_F(LearnerTest, AcknowledgesNoMoreThanTheLeaderHas) {
  ++term;
  EXPECT_EQ(append(8, {}, 8), "ack 8");
}

TEST_F(LearnerTest, RepeatsAnAcknowledgementAfterAHeartbeatWithoutWriting) {
  fill_disk();
  EXPECT_EQ(append(10, {}, 10), "");
  EXPECT_EQ(heartbeat(), "alive");
  EXPECT_EQ(append(10, {}, 10), "ack 10");
}

TEST_F(LearnerTest, RejectsAGapOnlyOnceItHasOutlastedAHeartbeat) {
  heartbeat();
  EXPECT_EQ(append(11, entries_between(12, 12), 12), "");
  heartbeat();
  EXPECT_EQ(append(12, entries_between(13, 13), 13), "reject 12, have 10");
  EXPECT_EQ(append(10, entries_between(11, 11), 10), "ack 13");
}

TEST_F(LearnerTest, RejectsTheFirstGapOfANewLeaderAtOnce) {
  ++term;
  heartbeat();
  EXPECT_EQ(append(12, {}, 12), "reject 12, have 10");
}

TEST_F(LearnerTest, KeepsOnlyALimitedAmountAfterAGap) {
  std::vector<EtcdEntry> early = entries_between(12, 13);
  early.back().data.resize(64U << 20);
  append(11, std::move(early), 13);
  EXPECT_EQ(append(10, entries_between(11, 11), 13), "ack 12");
}

TEST_F(LearnerTest, ReportsAnAlarmUntilItIsInTheSpool) {
  append(10, {fence_entry(11)}, 10);
  EXPECT_TRUE(learner.status().has_unspooled_alarm) << "uncommitted";
  learner.handle({.type = Type::append, .to = kLearner, .term = term, .index = 11, .commit = 11});
  EXPECT_TRUE(learner.status().has_unspooled_alarm) << "committed, but not written";
  append(10, {fence_entry(11)}, 11);
  EXPECT_FALSE(learner.status().has_unspooled_alarm) << "written, and received again";
}

TEST_F(LearnerTest, StopsIfItHasLostAnAcknowledgedEntry) {
  heartbeat(10);
  EXPECT_EQ(stop_reason(), "");
  heartbeat(11);
  learner.leave("a later reason");
  EXPECT_TRUE(stop_reason().starts_with("the spool ends at entry 10"));
}

TEST_F(LearnerTest, StopsOnlyForItsOwnPromotion) {
  const std::string promotion = member_change(0, kLearner);
  append(10,
         {{11, term, true, member_change(0, 4)},
          {12, term, true, member_change(3, kLearner)},
          {13, term, false, promotion}},
         10);
  EXPECT_EQ(stop_reason(), "");
  append(13, {{14, term, true, promotion}}, 10);
  EXPECT_EQ(stop_reason(), kPromoted);
}

TEST_F(LearnerTest, OnAFullDiskRespondsOnlyToHelpWithItsRemoval) {
  files.reported_space = {.free_bytes = 0, .total_bytes = 1};
  EXPECT_EQ(append(10, entries_between(11, 11), 11), "");
  learner.leave("promoted");
  EXPECT_EQ(append(20, entries_between(21, 21), 20), "ack 21");
  EXPECT_EQ(learner.last_index(), 10U);
}

TEST_F(LearnerTest, NeitherRespondsNorWritesAfterAFailedWrite) {
  fill_disk();
  EXPECT_EQ(append(10, entries_between(11, 11), 11), "");
  EXPECT_EQ(stop_reason(), "no space left on device");
  EXPECT_EQ(append(10, entries_between(11, 11), 11), "");
  EXPECT_EQ(learner.last_index(), 10U);
}

TEST_F(LearnerTest, IgnoresTheLeaderAfterASnapshot) {
  learner.on_snapshot();
  EXPECT_EQ(heartbeat(), "");
  EXPECT_EQ(learner.status().messages, 1U);
}

TEST(RaftMessage, ItsEntriesMustFollowItsIndex) {
  for (const std::uint64_t previous : {9U, 10U, 11U}) {
    const std::string bytes = encode_raft_message({.index = previous, .entries = entries_between(11, 12)});
    EXPECT_EQ(decode_raft_message(bytes).has_value(), previous == 10) << previous;
  }
}

}  // namespace
}  // namespace quorate::etcd::follow::test
