#include "zookeeper/service/leadership_tracker.h"

#include <chrono>

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words
using consensus::Role;

constexpr NodeId kSelf(1);
constexpr NodeId kOther(2);

class LeadershipRecordTest : public ::testing::Test {
 protected:
  void change(Role role, Term term, NodeId leader, LogIndex last = {}) {
    leadership.on_role_changed({.to = role, .term = term, .leader = leader}, now);
    record.update(leadership, last, committed, now);
  }
  [[nodiscard]] LeadershipStats stats() const { return record.stats(committed, now); }

  Instant now = Instant(1h);
  LogIndex committed;
  service::LeaderTracker leadership{kSelf, 1s};
  LeadershipTracker record{now};
};

TEST_F(LeadershipRecordTest, TheStartIsAnElectionButNoOutage) {
  record.update(leadership, {}, {}, now);
  now += 300ms;
  change(Role::follower, Term(1), kOther);
  EXPECT_EQ(stats().losses, 1U);
  EXPECT_EQ(stats().elections.count(), 1U);
  EXPECT_EQ(stats().elections.sum(), Duration(300ms).count());
  EXPECT_EQ(stats().outages.count(), 0U);
  EXPECT_EQ(stats().leads_for, Duration());
}

TEST_F(LeadershipRecordTest, AnOutageBelongsToTheLeaderThatEndsIt) {
  change(Role::follower, Term(1), kOther);
  change(Role::candidate, Term(2), {});
  change(Role::candidate, Term(3), {});
  now += 2s;
  change(Role::leader, Term(3), kSelf);
  now += 5s;
  EXPECT_EQ(stats().losses, 2U);
  EXPECT_EQ(stats().outages.sum(), Duration(2s).count());
  EXPECT_EQ(stats().own_outages.count(), 1U);
  EXPECT_EQ(stats().leads_for, 5s);
  change(Role::follower, Term(4), kOther);
  EXPECT_EQ(stats().losses, 2U) << "the next leader was known at once";
  EXPECT_EQ(stats().elections.count(), 3U);
  EXPECT_EQ(stats().outages.count(), 2U);
  EXPECT_EQ(stats().own_outages.count(), 1U);
  EXPECT_EQ(stats().leads_for, Duration());
}

TEST_F(LeadershipRecordTest, CountsTheEntriesThatThisServerProposed) {
  committed = LogIndex(90);
  change(Role::leader, Term(1), kSelf, LogIndex(100));
  committed = LogIndex(99);
  EXPECT_EQ(stats().commits, 0U) << "entries of the leader before";
  committed = LogIndex(107);
  EXPECT_EQ(stats().commits, 7U);
  change(Role::follower, Term(2), kOther);
  committed = LogIndex(200);
  EXPECT_EQ(stats().commits, 7U);
}

}  // namespace
}  // namespace quorate::zookeeper
