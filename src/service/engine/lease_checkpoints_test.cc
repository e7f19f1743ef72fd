// A new leader begins its first pass over the inherited leases after 100 ms, and its second after 200 ms.

#include "service/engine/lease_checkpoints.h"

#include <gtest/gtest.h>

#include "service/engine/lessor_for_test.h"

namespace quorate::service::lease_test {
namespace {

TEST(IdleTimes, AreLoggedOnlyIfElectionsMayKeepALeaseAlive) {
  const struct {
    const char* description;
    Duration last_term;
    std::uint64_t idle_ms;
    std::size_t checkpoints;
  } rows[] = {
      {"after a term of twice the TTL, ever less often", 20s, 0, 12},
      {"after a longer term", 21s, 0, 0},
      {"the lease has an idle time", 21s, 1, 12},
  };
  for (const auto& row : rows) {
    Cluster cluster;
    cluster.elect(2);
    cluster.pass(row.last_term);
    cluster.inherit(row.idle_ms);
    cluster.pass(8s);
    EXPECT_EQ(cluster.log.size(), row.checkpoints) << row.description;
  }
}

TEST(IdleTimes, ARenewalWaitsUntilNoneCanApplyToItsLease) {
  const struct {
    const char* description;
    bool is_term_applied;
    std::uint64_t idle_ms;
    bool waits;
  } rows[] = {
      {"no idle time", true, 0, false},
      {"an idle time", true, 4000, true},
      {"an earlier leader's checkpoint may follow", false, 0, true},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    Cluster cluster;
    cluster.inherit(row.idle_ms);
    if (row.is_term_applied) {
      cluster[1].engine.on_term_applied(cluster.term);
    }
    cluster.commits = false;
    const Query& renewal = cluster.renew();
    EXPECT_EQ(cluster.renew(1, "8").text, "gone");
    cluster.lose_uncommitted(Lost::never);
    cluster.pass(60ms);
    EXPECT_EQ(renewal.text == "waits", row.waits);
    cluster.commits = true;
    cluster.commit();
    cluster.pass(1s);
    EXPECT_EQ(renewal.outcome, Outcome::ok);
    EXPECT_EQ(cluster.idle_ms(), 0U);
  }
}

TEST(IdleTimes, ARenewalResetsOneThatIsOnlyProposed) {
  Cluster cluster;
  cluster.inherit(0);
  cluster[1].engine.on_term_applied(cluster.term);
  cluster.commits = false;
  cluster.pass(110ms);
  EXPECT_EQ(cluster.renew().text, "waits");
  cluster.commits = true;
  cluster.commit();
  cluster.settle();
  EXPECT_EQ(cluster.idle_ms(), 0U);
}

TEST(IdleTimes, ShortenALeaseOnceAndOnlyAfterARound) {
  Cluster cluster;
  cluster.inherit(4000);
  EXPECT_EQ(cluster.lessor().remaining(7), 11s);
  cluster.grant(8, 4000);
  EXPECT_EQ(cluster.time_left().text, "7 s");
  EXPECT_EQ(cluster.time_left().text, "7 s");
  EXPECT_GT(cluster.lessor().remaining(8), 9s) << "it is not inherited";
}

TEST(IdleTimes, ALeaseFromTheInheritedLogIsInheritedToo) {
  Cluster cluster;
  cluster[1].own.last = LogIndex(1);
  cluster.elect(1);
  cluster.grant(7);
  EXPECT_EQ(cluster.lessor().remaining(7), 11s);
  cluster.time_left();  // after this round, new entries are the leader's own
  cluster.grant(8);
  EXPECT_EQ(cluster.lessor().remaining(8), 10s);
  cluster.pass(1s);
  EXPECT_GT(cluster.idle_ms(7), 0U);
  EXPECT_EQ(cluster.idle_ms(8), 0U);
}

TEST(IdleTimes, IncludeOnlyTimeBeforeAConfirmedRound) {
  Cluster cluster;
  cluster.grant(8, 1000);
  cluster.inherit(1000);
  cluster.hold_rounds();
  cluster.pass(450ms);
  cluster.renew(1, "8");
  cluster.confirm(cluster.reads.size() - 1);
  EXPECT_EQ(cluster.idle_ms(), 1000U);
  cluster.confirm(0);
  EXPECT_EQ(cluster.idle_ms(), 1100U);
}

TEST(IdleTimes, AreNotUsedAfterARoundThatFailsOrIsOfAnEarlierTerm) {
  Cluster cluster;
  cluster.inherit(4000);
  cluster.hold_rounds();
  cluster.pass(110ms);
  cluster.elect(1);
  cluster.confirm(0);
  cluster.pass(110ms);
  cluster[1].engine.shut_down();
  EXPECT_GT(cluster.lessor().remaining(7), 10s);
  EXPECT_TRUE(cluster.log.empty());
}

TEST(IdleTimes, ACheckpointOfAnEarlierTermIsNoFence) {
  Cluster cluster;
  cluster.inherit(0);
  cluster.commits = false;
  cluster.pass(110ms);
  cluster.elect(1);
  cluster.commit();
  cluster.grant(8);
  EXPECT_EQ(cluster.renew(1, "8").text, "waits");
}

TEST(IdleTimes, OneCheckpointIsInFlightAtATime) {
  Cluster cluster;
  cluster.inherit(1000);
  cluster.commits = false;
  cluster.pass(2s);
  EXPECT_EQ(cluster.log.size(), 1U);
  cluster.commit();
  cluster.pass(1s);
  cluster.commit();
  EXPECT_EQ(cluster.idle_ms(), 1200U) << "the second pass has waited";
  cluster[1].engine.shut_down();
  EXPECT_EQ(cluster.log.size(), 2U);
}

TEST(IdleTimes, NoCheckpointFollowsOneWhoseOutcomeIsUnknown) {
  for (const Lost outcome : {Lost::never, Lost::unknown}) {
    Cluster cluster;
    cluster.inherit(0);
    cluster.commits = false;
    cluster.pass(110ms);
    cluster.lose_uncommitted(outcome);
    cluster.pass(1s);
    EXPECT_EQ(cluster.log.empty(), outcome == Lost::unknown);
  }
}

TEST(IdleTimes, APassContinuesAfterBackpressureAndInBatches) {
  Cluster cluster;
  for (std::int64_t lease = 1; lease <= 1000; ++lease) {
    cluster[1].leases[lease] = {lease, 10s};
  }
  cluster.elect(1);
  cluster[1].has_backpressure = true;
  cluster.pass(110ms);
  cluster[1].has_backpressure = false;
  cluster.pass(100ms);
  EXPECT_EQ(cluster.log.size(), 2U);
  EXPECT_GT(cluster.idle_ms(1000), 0U);
}

}  // namespace
}  // namespace quorate::service::lease_test
