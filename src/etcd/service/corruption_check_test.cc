// Which differences between members raise an alarm, and for which member.

#include "etcd/service/corruption_check.h"

#include <vector>

#include <gtest/gtest.h>

#include "codec/field_writer.h"
#include "etcd/service/fake_service_for_test.h"
#include "etcd/wire/reply.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// The leader of a cluster of three, whose members' hashes the test chooses.
class CorruptionCheckTest : public ::testing::Test {
 protected:
  void begin(const CorruptionCheckConfig& config) {
    service_.core.role = consensus::Role::leader;
    service_.core.membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
    service_.fake_store.compact_now = 40;
    check_.emplace(config, service_, NodeId(1), time_, time_,
                   Callback<const CorruptionCheck::Report&>::to<&CorruptionCheckTest::on_report>(this));
  }
  static service::Response hash(std::uint32_t value, std::int64_t compacted = 30) {
    return {.body = wire::encode_hash_kv_reply(value, compacted, 50)};
  }
  /// Responds to the hash queries of one comparison, in member order. After a mismatch, the store has `keys` keys.
  void compare(std::vector<service::Response> responses, std::uint64_t keys = 1) {
    for (const service::Response& response : responses) {
      const std::size_t next = completed_++;
      ASSERT_LT(next, service_.submitted.size());
      service_.respond(next, response);
    }
    if (completed_ < service_.submitted.size() && service_.submitted[completed_].what == "range") {
      service_.respond(completed_++, {.body = codec::FieldWriter().number_if_set(4, keys).take_buffer()});
    }
  }
  std::vector<std::uint64_t> alarmed() {
    std::vector<std::uint64_t> members;
    for (std::size_t i = completed_; i < service_.submitted.size() && service_.submitted[i].what == "alarm";
         ++i, ++completed_) {
      wire::AlarmRequest alarm;
      EXPECT_TRUE(wire::read_request(ByteView(service_.submitted[i].request), alarm));
      EXPECT_EQ(alarm.alarm, wire::AlarmRequest::corrupt);
      members.push_back(alarm.member);
    }
    return members;
  }
  void on_report(std::uint64_t, const CorruptionCheck::Report& report) { reports_.push_back(report); }

  testing::FakeTime time_;
  testing::FakeService service_;
  std::size_t completed_ = 0;
  std::vector<CorruptionCheck::Report> reports_;
  std::optional<CorruptionCheck> check_;
};

TEST_F(CorruptionCheckTest, OnlyTheLeaderComparesAndEqualDataRaiseNothing) {
  begin({.interval = 1min});
  service_.core.role = consensus::Role::follower;
  time_.pass(1min);
  EXPECT_TRUE(service_.submitted.empty());
  service_.core.role = consensus::Role::leader;
  time_.pass(1min);
  compare({hash(7)});
  ASSERT_EQ(service_.submitted.size(), 3U);
  EXPECT_EQ(service_.submitted[1].what, "hash_kv of 2");
  EXPECT_EQ(service_.submitted[1].request, "\x08\x32") << "at the revision of the leader's own hash";
  compare({hash(7), hash(7)});
  ASSERT_EQ(reports_.size(), 1U);
  EXPECT_TRUE(reports_[0].differs.empty());
  EXPECT_EQ(reports_[0].compared, 3U);
}

TEST_F(CorruptionCheckTest, TheMemberThatDiffersTwiceGetsTheAlarm) {
  begin({.interval = 1min});
  time_.pass(1min);
  compare({hash(7), hash(7), hash(8)});
  EXPECT_EQ(reports_.at(0).differs, std::vector<NodeId>{NodeId(3)});
  EXPECT_TRUE(alarmed().empty()) << "the alarm stops all writes, so it needs a second look";
  time_.pass(1s);
  compare({hash(17), hash(17), hash(18)});
  EXPECT_TRUE(reports_.at(1).is_alarmed);
  EXPECT_EQ(alarmed(), std::vector<std::uint64_t>{3});
}

TEST_F(CorruptionCheckTest, HashesOfAStoreWithoutKeysProveNothing) {
  begin({.interval = 1min});
  time_.pass(1min);
  compare({hash(7), hash(7), hash(8)}, /*keys=*/0);
  EXPECT_TRUE(reports_.at(0).differs.empty());
}

TEST_F(CorruptionCheckTest, ADifferenceThatIsGoneRaisesNoAlarm) {
  begin({.interval = 1min});
  time_.pass(1min);
  compare({hash(7), hash(7), hash(8)});
  time_.pass(1s);
  compare({hash(17), hash(17), hash(17)});
  time_.pass(1min);
  compare({hash(7), hash(8), hash(7)});
  EXPECT_TRUE(alarmed().empty());
}

TEST_F(CorruptionCheckTest, TheLeaderItselfMayBeTheOneThatDiffers) {
  begin({.interval = 1min});
  for (int i = 0; i < 2; ++i) {
    time_.pass(i == 0 ? Duration(1min) : Duration(1s));
    compare({hash(1), hash(2), hash(2)});
  }
  EXPECT_TRUE(reports_.at(0).is_own_data_bad);
  EXPECT_EQ(alarmed(), std::vector<std::uint64_t>{1});
}

TEST_F(CorruptionCheckTest, WithoutAMajorityTheAlarmIsForTheWholeCluster) {
  begin({.interval = 1min});
  for (int i = 0; i < 2; ++i) {
    time_.pass(i == 0 ? Duration(1min) : Duration(1s));
    compare({hash(1), hash(2), hash(3)});
  }
  EXPECT_EQ(alarmed(), std::vector<std::uint64_t>{0});
}

TEST_F(CorruptionCheckTest, MembersThatHaveCompactedElsewhereAreNotCompared) {
  begin({.interval = 1min});
  time_.pass(1min);
  compare({hash(7), hash(8, 29), {.outcome = service::Outcome::failed}});
  EXPECT_TRUE(reports_.at(0).differs.empty());
  EXPECT_EQ(reports_[0].compared, 1U);
}

TEST_F(CorruptionCheckTest, AMemberWithoutAConnectionIsAskedAgainForAWhile) {
  begin({.interval = 1min});
  time_.pass(1min);
  const service::Response unreached{.outcome = service::Outcome::timed_out_connection};
  compare({hash(7), unreached, hash(7)});
  EXPECT_TRUE(reports_.empty());
  time_.pass(100ms);
  compare({hash(7)});
  ASSERT_EQ(reports_.size(), 1U);
  EXPECT_EQ(reports_[0].compared, 3U);
  time_.pass(1min);
  compare({hash(7), unreached, unreached});
  for (int i = 0; i < 20; ++i) {
    time_.pass(100ms);
    compare({unreached, unreached});
  }
  ASSERT_EQ(reports_.size(), 2U);
  EXPECT_EQ(reports_[1].compared, 1U);
}

TEST_F(CorruptionCheckTest, ACompactedRevisionIsComparedUntilAllMembersAreEqual) {
  begin({.compacted_interval = 1min});
  time_.pass(1min);
  EXPECT_EQ(service_.submitted.at(0).request, "\x08\x28") << "at the compacted revision";
  compare({hash(7, 40), hash(7, 40), {.outcome = service::Outcome::failed}});
  time_.pass(1min);
  compare({hash(7, 40), hash(7, 40), hash(7, 40)});
  time_.pass(5min);
  EXPECT_EQ(service_.submitted.size(), 6U) << "nothing was compacted since";
  service_.fake_store.compact_now = 45;
  time_.pass(1min);
  EXPECT_EQ(service_.submitted.size(), 7U);
}

TEST_F(CorruptionCheckTest, AMemberThatStartsComparesWithoutAnAlarm) {
  begin({});
  service_.core.role = consensus::Role::follower;
  for (int i = 0; i < 2; ++i) {
    check_->compare_once();
    compare({hash(1), hash(2), hash(2)});
  }
  EXPECT_TRUE(reports_.at(1).is_own_data_bad);
  EXPECT_TRUE(alarmed().empty());
}

}  // namespace
}  // namespace quorate::etcd
