// When automatic compaction compacts, and which revision: etcd's rules, on a clock that the test moves.

#include "etcd/service/auto_compaction.h"

#include <vector>

#include <gtest/gtest.h>

#include "etcd/service/fake_service_for_test.h"
#include "etcd/wire/request.h"

namespace quorate::service {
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
      if (answers_ && !service_.asked.empty() && service_.asked.back().waits) {
        answer({});
      }
    }
  }
  void answer(const Answer& answer) { service_.answer(service_.asked.size() - 1, answer); }
  /// The revisions of the requested compactions.
  std::vector<std::int64_t> asked() const {
    std::vector<std::int64_t> revisions;
    for (const testing::FakeService::Asked& each : service_.asked) {
      codec::CompactionRequest request;
      EXPECT_EQ(each.what, "compact");
      EXPECT_TRUE(codec::read_request(ByteView(each.request), request));
      revisions.push_back(request.revision);
    }
    return revisions;
  }
  void on_report(std::uint64_t, const AutoCompaction::Report& report) { reports_.push_back(report); }

  testing::FakeTime time_;
  testing::FakeService service_;
  std::vector<AutoCompaction::Report> reports_;
  std::optional<AutoCompaction> compaction_;
  bool answers_ = true;
};

TEST_F(AutoCompactionTest, AShortPeriodIsKeptAndCompactedEveryPeriod) {
  begin({.period = 10min});
  pass_minutes(9);
  EXPECT_TRUE(asked().empty());
  pass_minutes(1);
  EXPECT_EQ(asked(), std::vector<std::int64_t>{100}) << "the revision of ten minutes ago";
  pass_minutes(9);
  EXPECT_EQ(asked().size(), 1U);
  pass_minutes(1);
  EXPECT_EQ(asked(), (std::vector<std::int64_t>{100, 109}));
}

TEST_F(AutoCompactionTest, ALongPeriodIsKeptAndCompactedEveryHour) {
  begin({.period = 8h});
  pass_minutes(8 * 60 - 1);
  EXPECT_TRUE(asked().empty());
  pass_minutes(1);
  EXPECT_EQ(asked(), std::vector<std::int64_t>{100});
  pass_minutes(2 * 60);
  EXPECT_EQ(asked(), (std::vector<std::int64_t>{100, 154, 214})) << "looks are six minutes apart";
}

TEST_F(AutoCompactionTest, RevisionModeKeepsTheLastRevisionsAndChecksEveryFiveMinutes) {
  begin({.revisions = 102});
  pass_minutes(4);
  EXPECT_TRUE(asked().empty());
  pass_minutes(6);
  EXPECT_EQ(asked(), (std::vector<std::int64_t>{3, 8}));
  service_.fake_store.revision_now -= 5;
  pass_minutes(5);
  EXPECT_EQ(asked().size(), 2U) << "nothing new to compact";
}

TEST_F(AutoCompactionTest, RevisionModeLeavesAShortHistoryAlone) {
  begin({.revisions = 1000});
  pass_minutes(60);
  EXPECT_TRUE(asked().empty());
}

TEST_F(AutoCompactionTest, OnlyTheLeaderCompactsAndANewLeaderKnowsOldRevisions) {
  begin({.period = 10min});
  service_.core.role = consensus::Role::follower;
  pass_minutes(60);
  EXPECT_TRUE(asked().empty());
  service_.core.role = consensus::Role::leader;
  pass_minutes(1);
  EXPECT_EQ(asked(), std::vector<std::int64_t>{150});
}

TEST_F(AutoCompactionTest, AFailureIsTriedAgainAtTheNextCheck) {
  begin({.period = 10min});
  answers_ = false;
  pass_minutes(10);
  ASSERT_EQ(asked().size(), 1U);
  pass_minutes(5);
  EXPECT_EQ(asked().size(), 1U) << "one at a time";
  answer({.outcome = Outcome::timed_out});
  pass_minutes(1);
  EXPECT_EQ(asked().size(), 2U);
  answer({.outcome = Outcome::failed, .failure = kv::Failure::compacted});
  ASSERT_EQ(reports_.size(), 2U);
  EXPECT_FALSE(reports_[0].done);
  EXPECT_TRUE(reports_[1].done) << "a client had compacted more";
  pass_minutes(9);
  EXPECT_EQ(asked().size(), 2U);
}

TEST_F(AutoCompactionTest, ACompactionInProgressIsAbandonedAtTheEnd) {
  begin({.period = 10min});
  answers_ = false;
  pass_minutes(10);
  compaction_.reset();
  EXPECT_EQ(service_.abandoned.size(), 1U);
  EXPECT_TRUE(time_.timers.empty());
}

}  // namespace
}  // namespace quorate::service
