// When automatic compaction compacts, and which revision: etcd's rules, on a clock that the test moves.

#include "etcd/service/auto_compaction.h"

#include <vector>

#include <gtest/gtest.h>

#include "etcd/service/fake_service_for_test.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// A member whose store gets one revision a minute.
class AutoCompactionTest : public ::testing::Test {
 protected:
  void begin(const AutoCompactionConfig& config) {
    service_.core.role = consensus::Role::leader;
    service_.fake_store.revision_now = 100;
    compaction_.emplace(config, service_, time_, time_,
                        Callback<const AutoCompaction::Report&>::to<&AutoCompactionTest::on_report>(this));
  }
  void pass_minutes(int minutes) {
    for (int i = 0; i < minutes; ++i) {
      ++service_.fake_store.revision_now;
      time_.pass(1min);
      if (responses_ && !service_.submitted.empty() && service_.submitted.back().waits) {
        respond({});
      }
    }
  }
  void respond(const service::Response& response) { service_.respond(service_.submitted.size() - 1, response); }
  /// The revisions of the requested compactions.
  std::vector<std::int64_t> submitted() const {
    std::vector<std::int64_t> revisions;
    for (const testing::FakeService::Submitted& each : service_.submitted) {
      wire::CompactionRequest request;
      EXPECT_EQ(each.what, "compact");
      EXPECT_TRUE(wire::read_request(ByteView(each.request), request));
      revisions.push_back(request.revision);
    }
    return revisions;
  }
  void on_report(std::uint64_t, const AutoCompaction::Report& report) { reports_.push_back(report); }

  testing::FakeTime time_;
  testing::FakeService service_;
  std::vector<AutoCompaction::Report> reports_;
  std::optional<AutoCompaction> compaction_;
  bool responses_ = true;
};

TEST_F(AutoCompactionTest, AShortPeriodIsKeptAndCompactedEveryPeriod) {
  begin({.period = 10min});
  pass_minutes(9);
  EXPECT_TRUE(submitted().empty());
  pass_minutes(1);
  EXPECT_EQ(submitted(), std::vector<std::int64_t>{100}) << "the revision of ten minutes ago";
  pass_minutes(9);
  EXPECT_EQ(submitted().size(), 1U);
  pass_minutes(1);
  EXPECT_EQ(submitted(), (std::vector<std::int64_t>{100, 109}));
}

TEST_F(AutoCompactionTest, ALongPeriodIsKeptAndCompactedEveryHour) {
  begin({.period = 8h});
  pass_minutes(8 * 60 - 1);
  EXPECT_TRUE(submitted().empty());
  pass_minutes(1);
  EXPECT_EQ(submitted(), std::vector<std::int64_t>{100});
  pass_minutes(2 * 60);
  EXPECT_EQ(submitted(), (std::vector<std::int64_t>{100, 154, 214})) << "looks are six minutes apart";
}

TEST_F(AutoCompactionTest, RevisionModeKeepsTheLastRevisionsAndChecksEveryFiveMinutes) {
  begin({.revisions = 102});
  pass_minutes(4);
  EXPECT_TRUE(submitted().empty());
  pass_minutes(6);
  EXPECT_EQ(submitted(), (std::vector<std::int64_t>{3, 8}));
  service_.fake_store.revision_now -= 5;
  pass_minutes(5);
  EXPECT_EQ(submitted().size(), 2U) << "nothing new to compact";
}

TEST_F(AutoCompactionTest, RevisionModeLeavesAShortHistoryAlone) {
  begin({.revisions = 1000});
  pass_minutes(60);
  EXPECT_TRUE(submitted().empty());
}

TEST_F(AutoCompactionTest, OnlyTheLeaderCompactsAndANewLeaderKnowsOldRevisions) {
  begin({.period = 10min});
  service_.core.role = consensus::Role::follower;
  pass_minutes(60);
  EXPECT_TRUE(submitted().empty());
  service_.core.role = consensus::Role::leader;
  pass_minutes(1);
  EXPECT_EQ(submitted(), std::vector<std::int64_t>{150});
}

TEST_F(AutoCompactionTest, AFailureIsTriedAgainAtTheNextCheck) {
  begin({.period = 10min});
  responses_ = false;
  pass_minutes(10);
  ASSERT_EQ(submitted().size(), 1U);
  pass_minutes(5);
  EXPECT_EQ(submitted().size(), 1U) << "one at a time";
  respond({.outcome = service::Outcome::timed_out});
  pass_minutes(1);
  EXPECT_EQ(submitted().size(), 2U);
  respond({.outcome = service::Outcome::failed, .failure = store::Failure::compacted});
  ASSERT_EQ(reports_.size(), 2U);
  EXPECT_FALSE(reports_[0].done);
  EXPECT_TRUE(reports_[1].done) << "a client had compacted more";
  pass_minutes(9);
  EXPECT_EQ(submitted().size(), 2U);
}

TEST_F(AutoCompactionTest, ACompactionInProgressIsAbandonedAtTheEnd) {
  begin({.period = 10min});
  responses_ = false;
  pass_minutes(10);
  compaction_.reset();
  EXPECT_EQ(service_.abandoned.size(), 1U);
  EXPECT_TRUE(time_.timers.empty());
}

}  // namespace
}  // namespace quorate::etcd
