#include "service/engine/lessor.h"

#include <gtest/gtest.h>

#include "service/engine/lessor_for_test.h"

namespace quorate::service::lease_test {
namespace {

TEST(Lessor, OnlyARenewalExtendsALease) {
  for (const std::uint64_t node : {1U, 2U}) {
    Cluster cluster;
    cluster.grant();
    cluster.pass(4s);
    EXPECT_EQ(cluster.time_left(node).text, "6 s");
    EXPECT_EQ(cluster.renew(node).text, "10 s");
    cluster.pass(9990ms);
    EXPECT_TRUE(cluster.log.empty());
    cluster.pass(600ms);
    EXPECT_EQ(cluster.renew(node).text, "gone");
    EXPECT_EQ(cluster[1].context.stats.renewals, 1U);
    cluster.pass(10s);
    EXPECT_FALSE(cluster.loop.fire_next(Instant::max())) << "no timer runs without leases";
  }
}

TEST(Lessor, OnlyTheLeaderCountsDownAndEachTermBeginsAgain) {
  Cluster cluster;
  cluster.grant();
  cluster.pass(4s);
  cluster.announce(cluster[1], NodeId(1));
  EXPECT_EQ(cluster.lessor().remaining(7), 6s);
  cluster.elect(1);
  EXPECT_EQ(cluster.lessor().remaining(7), 11s);
  cluster.announce(cluster[1], NodeId());
  cluster.announce(cluster[1], NodeId(1));
  EXPECT_TRUE(cluster.lessor().by_expiry().has_value());
  cluster.elect(0);
  cluster.lessor().restart();
  EXPECT_FALSE(cluster.lessor().remaining(7) || cluster.lessor().by_expiry());
  cluster.pass(12s);
  EXPECT_EQ(cluster.traces.counts["service.expired"], 0);
}

TEST(Lessor, ARoundConfirmsOnlyTheLeadershipInWhichItBegan) {
  for (const std::uint64_t next_leader : {0U, 1U}) {
    Cluster cluster;
    cluster.grant();
    cluster.hold_rounds();
    const Query& renewal = cluster.renew();
    cluster.elect(next_leader);
    cluster[1].engine.on_term_applied(cluster.term);
    cluster.confirm(0);
    EXPECT_EQ(renewal.text, "waits") << next_leader;
  }
}

TEST(Lessor, OnlyARenewalKeepsItsLeaseWhileItWaitsForARound) {
  for (const RequestKind kind : {RequestKind::renew, RequestKind::time_to_live}) {
    Cluster cluster;
    cluster.grant();
    cluster.pass(9s);
    cluster.hold_rounds();
    cluster.ask(kind, 1, "7");
    cluster.pass(2s);
    EXPECT_EQ(cluster.log.empty(), kind == RequestKind::renew);
  }
}

TEST(Lessor, ALeaseThatIsBeingRevokedIsNeitherRenewedNorRevokedAgain) {
  Cluster cluster;
  cluster.pass(20s);  // after a long term, the next leader writes no checkpoints
  cluster.grant();
  cluster.commits = false;
  cluster.pass(11s);
  const Query& renewal = cluster.renew();
  EXPECT_EQ(renewal.text, "waits");
  EXPECT_EQ(cluster.time_left().text, "0 s");
  cluster[1].engine.abandon(renewal.ticket);
  cluster.elect(1);
  cluster.pass(12s);
  EXPECT_EQ(cluster.log.size(), 1U);
  cluster.lose_uncommitted(Lost::never);
  cluster.pass(500ms);
  cluster.commit();
  EXPECT_EQ(cluster.renew().text, "gone");
  EXPECT_EQ(cluster.traces.counts["service.expiry_failed"], 1);
}

TEST(Lessor, NeitherNewLeasesNorBackpressurePreventAnExpiry) {
  Cluster cluster;
  for (std::int64_t lease = 7; lease < 37; ++lease) {
    cluster[1].has_backpressure = lease < 35;
    cluster.grant(lease);
    cluster.pass(400ms);
  }
  EXPECT_FALSE(cluster[1].leases.contains(7));
}

TEST(Lessor, OnlyALongPauseOfTheProcessExtendsLeases) {
  for (const auto pause : {500ms, 501ms}) {
    Cluster cluster;
    cluster.grant();
    cluster.renew();  // the lease now expires just after a check
    cluster.pass(9900ms);
    cluster.loop.suspend(pause);
    cluster.pass(200ms);
    EXPECT_EQ(cluster.log.empty(), pause > 500ms);
  }
}

TEST(Lessor, ChecksPermissionsOnArrivalAndAfterTheRound) {
  Cluster cluster;
  cluster.grant();
  cluster[2].denies_access = true;
  EXPECT_EQ(cluster.renew(2).outcome, Outcome::failed);
  EXPECT_EQ(cluster.forwarded(), 0);
  cluster.hold_rounds();
  const Query& revoked = cluster.renew(1);
  cluster[1].denies_access = true;
  cluster.confirm(0);
  EXPECT_EQ(revoked.outcome, Outcome::failed);
  const Query& granted = cluster.renew(3);  // the leader has yet to apply the permission
  cluster[1].denies_access = false;
  cluster.confirm(1);
  EXPECT_EQ(granted.text, "10 s");
}

TEST(Lessor, ANodeForwardsAndRenewsNothingUntilItHasCaughtUp) {
  Cluster cluster(0);
  cluster.hold_rounds();
  cluster.inherit(0);
  cluster.renew(1);
  const Query& early = cluster.renew(2);
  EXPECT_EQ(early.text, "waits");
  cluster.pass(6s);
  EXPECT_LT(cluster.lessor().remaining(7), 5s);
  EXPECT_EQ(early.outcome, Outcome::catching_up);
  EXPECT_EQ(cluster.renew(2).outcome, Outcome::catching_up);
  EXPECT_EQ(cluster.forwarded(), 0);
}

TEST(Lessor, AQueryThatFailsSaysWhy) {
  for (const std::uint64_t leader : {0U, 1U}) {
    Cluster cluster;
    cluster.elect(leader);
    cluster.hold_rounds();
    while (!cluster.renew().outcome) {  // fills the request table
    }
    cluster.pass(7100ms);
    EXPECT_EQ(cluster.queries.front().outcome, leader == 0 ? Outcome::no_leader : Outcome::timed_out);
    EXPECT_EQ(cluster.queries.back().outcome, Outcome::too_many_requests);
  }
}

TEST(Lessor, AQueryIsSentAgainAfterHalfAnElectionTimeoutOrAChangeOfLeader) {
  Cluster cluster;
  cluster.elect(3);  // node 2 gets to know node 3
  cluster.settle();
  cluster.copies = 0;
  cluster.renew(2);
  cluster.pass(490ms);
  EXPECT_EQ(cluster.forwarded(), 1);
  cluster.pass(60ms);
  EXPECT_EQ(cluster.forwarded(), 2);
  cluster.elect(3);
  EXPECT_EQ(cluster.forwarded(), 3);
  cluster.announce(cluster[2], NodeId(1));
  EXPECT_EQ(cluster.forwarded(), 4);
  cluster[2].engine.on_peer_down(NodeId(1));
  cluster.elect(1);
  EXPECT_EQ(cluster.forwarded(), 4) << "it waits for the handshake";
}

TEST(Lessor, ADeposedLeaderDoesNotForwardTheQueriesOfOthers) {
  Cluster cluster;
  cluster.hold_rounds();
  cluster.renew(2);
  cluster.announce(cluster[1], NodeId(3));
  cluster.confirm(0);
  EXPECT_EQ(cluster.forwarded(), 1);
  cluster.pass(50ms);
  EXPECT_EQ(cluster.forwarded(), 2) << "node 2 retries soon after the refusal";
}

TEST(Lessor, TheLeaderRefusesAMalformedQuery) {
  Cluster cluster;
  cluster.hold_rounds();
  cluster.renew(2, "");
  EXPECT_TRUE(cluster.reads.empty());
}

TEST(Lessor, RefusalsOfEarlierAttemptsAndResponsesOfFormerLeadersAreIgnored) {
  Cluster cluster;
  cluster.hold_rounds();
  Request& request = *cluster[2].engine.find_waiting(cluster.renew(2).ticket);
  cluster.lessor(2).on_refused(request, {.attempt = request.attempt - 1});
  EXPECT_EQ(request.stage, Stage::forwarded);
  cluster.elect(2);
  const Buffer body = Buffer::copy_of("stale");
  cluster.lessor(2).on_response(request, {.attempt = request.attempt, .bytes = body.view()}, body);
  cluster.lessor(2).on_refused(request, {.attempt = request.attempt});
  EXPECT_EQ(request.stage, Stage::reading);
}

TEST(Lessor, AResponseCountsAlthoughTheQueryWasSentAgain) {
  Cluster cluster;
  cluster.grant();
  cluster.hold_rounds();
  const Query& query = cluster.renew(2);
  cluster.pass(450ms);
  cluster.copies = 0;
  cluster.pass(100ms);
  ASSERT_EQ(cluster.forwarded(), 2);
  cluster.copies = 1;
  cluster.confirm(cluster.reads.size() - 1);
  EXPECT_EQ(query.text, "10 s");
}

TEST(Lessor, RenewalsOvertakeAForwardedWriteWhichIsStillProposed) {
  Cluster cluster;
  cluster.grant(7);
  cluster.grant(8);
  cluster.hops_behind_bulk_data = 10'000;
  Query revoke;
  cluster[2].engine.write(2, Buffer::copy_of("8"), Instant::max(), ResponseCallback::to<&Query::complete>(&revoke));
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(cluster.renew(2).text, "10 s");
  }
  EXPECT_FALSE(revoke.outcome);
  cluster.pass(1s);
  EXPECT_EQ(revoke.outcome, Outcome::ok);
}

TEST(Lessor, NothingExpiresAfterAShutdown) {
  Cluster cluster;
  cluster[1].engine.shut_down();
  cluster.grant();
  cluster.pass(11s);
  EXPECT_TRUE(cluster.log.empty());
}

}  // namespace
}  // namespace quorate::service::lease_test
