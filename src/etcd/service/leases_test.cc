// Leases: renewal, expiry, and changes of the leader.

#include <gtest/gtest.h>

#include "codec/proto_fields.h"
#include "codec/writer.h"
#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using test::Dropped;
using test::Submitted;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

std::int64_t field(const Submitted& submitted, std::uint32_t number) {
  std::int64_t value = 0;
  for (codec::FieldReader fields(submitted.response.body.view()); fields.next();) {
    if (fields.is_varint(number)) {
      value = fields.int64();
    }
  }
  return value;
}
std::int64_t id_of(const Submitted& submitted) { return field(submitted, 2); }
std::int64_t ttl_of(const Submitted& submitted) { return field(submitted, 3); }

Submitted& settled(Cluster& cluster, Submitted& submitted) {
  cluster.settle();
  return submitted;
}

TEST(Leases, TheAskedNodeChoosesAnIdIfNoneWasGiven) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  const Submitted& first = settled(cluster, cluster.grant(2, 10));
  const Submitted& second = settled(cluster, cluster.grant(3, 10));
  ASSERT_TRUE(first.ok());
  EXPECT_GT(id_of(first), 0);
  EXPECT_GT(id_of(second), 0);
  EXPECT_NE(id_of(first), id_of(second));
  EXPECT_EQ(id_of(settled(cluster, cluster.grant(2, 10, 77))), 77);
}

TEST(Leases, ExpireAfterTheirTimeAndTakeTheirKeys) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(2, 5, 7));
  settled(cluster, cluster.put(1, "a", "1", 7));
  cluster.pass(4900ms);
  EXPECT_EQ(cluster[3].store->leases().size(), 1U);
  cluster.pass(700ms);
  EXPECT_TRUE(cluster[3].store->leases().empty());
  EXPECT_EQ(cluster[3].store->key_count(), 0U);
}

TEST(Leases, ExpireWithoutAnyClientAfterTheLeaderWasBusy) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 20, 7));
  cluster[1].has_backpressure = true;
  cluster.pass(21s);
  EXPECT_EQ(cluster[3].store->leases().size(), 1U);
  cluster[1].has_backpressure = false;
  cluster.pass(1s);
  EXPECT_TRUE(cluster[3].store->leases().empty());
}

// Each client sends one renewal and waits for the response.
TEST(Leases, DoNotExpireWhileARenewalWaitsForALongCommand) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  for (const std::int64_t id : {7, 8, 9}) {
    settled(cluster, cluster.grant(1, 2, id));
  }
  cluster[1].applies = false;
  settled(cluster, cluster.put(2, "a", "1"));
  const Submitted& at_leader = cluster.keep_alive(1, 7);
  const Submitted& at_follower = cluster.keep_alive(2, 8);
  cluster.pass(4s);
  ASSERT_EQ(at_leader.responses + at_follower.responses, 0);
  cluster[1].applies = true;
  cluster[1].apply_committed(0);
  cluster.pass(1500ms);
  ASSERT_TRUE(at_leader.ok() && at_follower.ok());
  EXPECT_EQ(ttl_of(at_leader), 2);
  EXPECT_EQ(ttl_of(at_follower), 2);
  EXPECT_EQ(cluster[3].store->leases().size(), 2U) << "only the lease without a renewal has expired";
  cluster.pass(3s);
  EXPECT_TRUE(cluster[3].store->leases().empty());
}

TEST(Leases, KeepAlivesThroughAnyNodeKeepThem) {
  Cluster cluster;
  cluster.elect(1);
  cluster[1].service->events().on_term_applied(cluster.term);
  cluster.settle();
  settled(cluster, cluster.grant(2, 5, 7));
  for (int i = 0; i < 10; ++i) {
    cluster.pass(2s);
    const Submitted& kept = settled(cluster, cluster.keep_alive(1 + i % 3, 7));
    ASSERT_TRUE(kept.ok());
    EXPECT_EQ(id_of(kept), 7);
    EXPECT_EQ(ttl_of(kept), 5);
    EXPECT_EQ(kept.response.revision, 1);
  }
  const Submitted& left = settled(cluster, cluster.time_to_live(2, 7));
  EXPECT_EQ(ttl_of(left), 4);
  EXPECT_EQ(field(left, 4), 5);
  cluster.pass(6s);
  EXPECT_EQ(ttl_of(settled(cluster, cluster.keep_alive(2, 7))), 0);
  EXPECT_EQ(ttl_of(settled(cluster, cluster.time_to_live(2, 7))), -1);
}

TEST(Leases, ARenewalWaitsForARevocationInProgress) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster.commits = false;
  cluster.pass(6s);
  ASSERT_EQ(cluster.log.size(), 2U);
  Submitted& late = cluster.keep_alive(1, 7);
  cluster.pass(1s);
  EXPECT_EQ(late.responses, 0);
  EXPECT_EQ(cluster.log.size(), 2U) << "one revocation at a time";
  cluster.commit();
  cluster.pass(200ms);
  ASSERT_TRUE(late.ok());
  EXPECT_EQ(ttl_of(late), 0);
}

TEST(Leases, ANewLeaderGivesThemTheirFullTtl) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster.pass(4s);
  cluster.elect(2);
  cluster.pass(5900ms);
  EXPECT_EQ(cluster[1].store->leases().size(), 1U);
  cluster.pass(800ms);
  EXPECT_TRUE(cluster[1].store->leases().empty());
}

TEST(Leases, ALeaderThatIsElectedAgainGivesThemTheirFullTtl) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster.pass(4s);
  cluster.elect(1);
  cluster.pass(5900ms);
  EXPECT_EQ(cluster[1].store->leases().size(), 1U);
  cluster.pass(800ms);
  EXPECT_TRUE(cluster[1].store->leases().empty());
}

TEST(Leases, ADeposedLeaderRenewsNothing) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster[1].is_cut_off = true;
  cluster.elect(2);
  Submitted& kept = cluster.keep_alive(1, 7);
  cluster.pass(6s);
  EXPECT_EQ(kept.responses, 0);
  cluster.pass(2s);
  EXPECT_NE(kept.response.outcome, service::Outcome::ok);
}

TEST(Leases, AKeepAliveWhoseLeaderWasDeposedGoesToTheNext) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 50, 7));
  cluster.has_quorum = false;
  Submitted& own = cluster.keep_alive(1, 7);
  Submitted& forwarded = cluster.keep_alive(3, 7);
  cluster.pass(300ms);
  EXPECT_EQ(own.responses + forwarded.responses, 0);
  cluster.has_quorum = true;
  cluster.elect(2);
  cluster.pass(1s);
  EXPECT_TRUE(own.ok());
  EXPECT_TRUE(forwarded.ok());
}

TEST(Leases, ARenewalCountsOnlyInTheTermOfItsRound) {
  for (const int next_leader : {1, 2}) {
    Cluster cluster;
    cluster.elect(1);
    cluster.settle();
    settled(cluster, cluster.grant(1, 50, 7));
    const Submitted& kept = cluster.keep_alive(1, 7);
    cluster.elect(next_leader);
    cluster.pass(1s);
    EXPECT_EQ(ttl_of(kept), 50);
    EXPECT_EQ(cluster.traces.counts["service.question_after_term"], 1);
    EXPECT_EQ(cluster[next_leader].service->stats().renewals, 1U);
  }
}

TEST(Leases, WithoutALeaderQueriesFailWithNoLeader) {
  Cluster cluster;
  cluster.elect(1);
  cluster.wait_for_catch_up(1);
  cluster.elect(0);
  Submitted& kept = cluster.keep_alive(1, 7);
  cluster.pass(8s);
  EXPECT_EQ(kept.response.outcome, service::Outcome::no_leader);
}

TEST(Leases, ALostQueryIsSentAgain) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 50, 7));
  cluster.copies = 0;
  Submitted& kept = cluster.keep_alive(2, 7);
  cluster.pass(100ms);
  cluster.copies = 1;
  cluster.pass(1s);
  EXPECT_TRUE(kept.ok());
}

TEST(Leases, ADroppedRevocationIsTriedAgain) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster.commits = false;
  cluster.pass(5600ms);
  ASSERT_EQ(cluster.log.size(), 2U);
  cluster.lose_uncommitted(Dropped::Outcome::never);
  cluster.commits = true;
  cluster.pass(600ms);
  EXPECT_TRUE(cluster[2].store->leases().empty());
}

TEST(Leases, ARevocationOfADeposedLeaderIsVoid) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster.commits = false;
  cluster.pass(5600ms);
  ASSERT_EQ(cluster.log.size(), 2U);
  cluster.log[1].term = cluster.term.next();  // a later leader appended it, as protocols may do with an old value
  cluster.elect(2);
  cluster.commit();
  EXPECT_EQ(cluster[2].store->leases().size(), 1U);
}

// F-P3, E-03: no lease expires early because a node's process was suspended.
TEST(Leases, ASuspendedLeaderExtendsItsLeases) {
  Cluster cluster;
  cluster.elect(1);
  cluster[1].service->events().on_term_applied(cluster.term);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  // The process is suspended for a minute. Its timers fire late, before it reads the keep-alive in its socket.
  cluster.loop.suspend(60s);
  cluster.pass(1s);
  EXPECT_EQ(cluster[1].store->leases().size(), 1U);
  EXPECT_EQ(ttl_of(settled(cluster, cluster.keep_alive(1, 7))), 5);
  cluster.pass(6s);
  EXPECT_TRUE(cluster[1].store->leases().empty());
}

// E-01: a follower is cut off while the lease expires. When it is connected again, the keys are deleted there too.
TEST(Leases, ExpireOnAFollowerThatWasCutOff) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  settled(cluster, cluster.put(1, "a", "1", 7));
  cluster[3].is_cut_off = true;
  cluster.pass(6s);
  EXPECT_EQ(cluster[2].store->key_count(), 0U);
  EXPECT_EQ(cluster[3].store->key_count(), 1U) << "it did not hear";
  EXPECT_EQ(cluster[3].store->leases().size(), 1U);
  cluster[3].is_cut_off = false;
  settled(cluster, cluster.put(1, "b", "1"));
  EXPECT_EQ(cluster[3].store->key_count(), 1U) << "b alone";
  EXPECT_TRUE(cluster[3].store->leases().empty());
  EXPECT_EQ(cluster[3].store->revision(), cluster[2].store->revision());
}

/// Puts a key under a lease if the key does not exist; this is how clients take a lock. With a revision: puts a key if
/// the lock still has that create_revision; this is how clients write protected data.
Submitted& put_if(Cluster& cluster, int node, ByteView compared, std::int64_t created, ByteView key,
                  std::int64_t lease) {
  const auto field = [](std::uint32_t number, ByteView bytes) {
    codec::Writer out;
    out.varint(number << 3 | 2U);
    out.sized_bytes(bytes);
    return out.take();
  };
  codec::Writer compare;
  compare.varint(2 << 3);
  compare.varint(1);  // create_revision
  const std::string compare_key = field(3, compared);
  codec::Writer operand;
  operand.varint(5 << 3);
  operand.varint(static_cast<std::uint64_t>(created));
  const Buffer put = wire::encode_request(wire::PutRequest{.key = key, .value = "x", .lease = lease});
  const std::string txn = field(1, compare.take() + compare_key + operand.take()) + field(2, field(2, put.view()));
  return settled(cluster, cluster.submit([&](service::ResponseCallback to) {
    return cluster[node].service->txn(Buffer::copy_of(txn), Instant::max(), to);
  }));
}

// E-06, V-07: the holder of a lock is suspended for longer than its lease. The next holder's fencing token, the
// create_revision of its lock, is greater. Writes with the first holder's token then fail.
TEST(Leases, ASuspendedLockHolderLosesTheLockAndItsTokenIsRefused) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  const Submitted& first = put_if(cluster, 2, "lock", 0, "lock", 7);
  ASSERT_EQ(field(first, 2), 1) << "succeeded";
  const std::int64_t first_token = first.response.revision;
  EXPECT_EQ(field(put_if(cluster, 2, "lock", first_token, "protected", 0), 2), 1);
  settled(cluster, cluster.grant(1, 60, 8));
  EXPECT_EQ(field(put_if(cluster, 3, "lock", 0, "lock", 8), 2), 0) << "it is held";
  cluster.pass(6s);  // the first holder sends no keep-alive
  const Submitted& second = put_if(cluster, 3, "lock", 0, "lock", 8);
  ASSERT_EQ(field(second, 2), 1);
  EXPECT_GT(second.response.revision, first_token);
  EXPECT_EQ(field(put_if(cluster, 2, "lock", first_token, "protected", 0), 2), 0) << "it goes on where it stood";
  EXPECT_EQ(ttl_of(settled(cluster, cluster.keep_alive(2, 7))), 0) << "and learns that its lease is over";
  EXPECT_EQ(field(put_if(cluster, 3, "lock", second.response.revision, "protected", 0), 2), 1);
}

// E-09: keys are put under a lease while its revocation is in progress. Keys put before it are deleted with the lease,
// later puts are refused. No key is left on any node.
TEST(Leases, NoKeyIsPutUnderAnExpiredLease) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 5, 7));
  cluster.pass(4900ms);
  cluster.commits = false;
  Submitted& before = cluster.put(2, "before", "1", 7);
  cluster.pass(1s);
  ASSERT_EQ(cluster.log.size(), 3U) << "grant, put, expiry";
  Submitted& behind = cluster.put(3, "behind", "1", 7);
  cluster.settle();
  ASSERT_EQ(cluster.log.size(), 4U);
  cluster.commits = true;
  cluster.commit();
  cluster.pass(10ms);
  EXPECT_TRUE(before.ok());
  EXPECT_EQ(before.response.failure, store::Failure::none);
  EXPECT_EQ(behind.responses, 1);
  EXPECT_EQ(behind.response.failure, store::Failure::lease_not_found);
  for (int node = 1; node <= 3; ++node) {
    EXPECT_EQ(cluster[node].store->key_count(), 0U) << "node " << node;
    EXPECT_TRUE(cluster[node].store->leases().empty()) << "node " << node;
  }
}

/// Lease 7 has a TTL of 20 s. Node 2 has inherited it, and has logged an idle time of 12 to 15 s.
class LeaseCheckpoints : public ::testing::Test {
 protected:
  void SetUp() override {
    elect(1);
    settled(cluster_, cluster_.grant(1, 20, 7));
    elect(2);
    cluster_.pass(15s);
    ASSERT_GE(idle_ms(), 12'000U);
  }
  void elect(int node) {
    cluster_.elect(node);
    cluster_.settle();
  }
  bool exists() { return !cluster_[1].store->leases().empty(); }
  std::uint64_t idle_ms() { return cluster_[1].store->leases().at(0).idle_ms; }
  void renew() {
    const Submitted& kept = cluster_.keep_alive(1, 7);
    cluster_.pass(200ms);
    ASSERT_EQ(ttl_of(kept), 20);
  }

  Cluster cluster_;
};

TEST_F(LeaseCheckpoints, TheCountdownSurvivesRestartsAndStopsWithoutALeader) {
  elect(0);
  for (int node = 1; node <= 3; ++node) {
    cluster_[node].reopen();
  }
  cluster_.pass(60s);
  for (int term = 0; term < 14; ++term) {
    EXPECT_TRUE(exists() || term > 5);
    elect(1 + term % 3);
    cluster_.pass(1s);
  }
  EXPECT_FALSE(exists());
}

TEST_F(LeaseCheckpoints, ALeaderWithoutAQuorumLogsNoTime) {
  cluster_.has_quorum = false;
  const std::size_t entries = cluster_.log.size();
  cluster_.pass(5s);
  EXPECT_EQ(cluster_.log.size(), entries);
}

TEST_F(LeaseCheckpoints, OnlyTheFirstRenewalWaitsForTheLog) {
  cluster_.commits = false;
  const Submitted& first = cluster_.keep_alive(1, 7);
  cluster_.pass(1s);
  EXPECT_EQ(first.responses, 0);
  cluster_.commits = true;
  cluster_.commit();
  cluster_.pass(200ms);
  EXPECT_TRUE(first.ok());
  const std::size_t entries = cluster_.log.size();
  for (int i = 0; i < 3; ++i) {
    cluster_.pass(15s);
    renew();
  }
  elect(3);  // after a long term
  cluster_.pass(15s);
  EXPECT_EQ(cluster_.log.size(), entries);
}

TEST_F(LeaseCheckpoints, ANewLeaderIgnoresIdleTimesUntilItHasAppliedItsLog) {
  cluster_[3].applies = false;
  renew();
  elect(3);
  cluster_.pass(12s);
  cluster_[3].applies = true;
  cluster_[3].apply_committed(0);
  cluster_.pass(8s);
  EXPECT_TRUE(exists());
}

// Some protocols may commit a deposed leader's entries, with their old term, after those of its successor.
TEST_F(LeaseCheckpoints, AnExpiryThatIsCommittedAfterALaterRenewalIsVoid) {
  const auto committed = std::ssize(cluster_.log);
  cluster_.commits = false;
  cluster_.pass(7s);
  const std::vector late(cluster_.log.begin() + committed, cluster_.log.end());
  ASSERT_EQ(late.size(), 2U) << "a checkpoint and the expiry";
  elect(3);
  cluster_.lose_uncommitted(Dropped::Outcome::unknown);
  cluster_.commits = true;
  renew();
  cluster_[1].reopen();
  cluster_.log.insert(cluster_.log.end(), late.begin(), late.end());
  cluster_.commit();
  ASSERT_TRUE(exists());
  EXPECT_EQ(idle_ms(), 0U);
}

// E-11.
TEST(Leases, ManyExpireInBoundedSteps) {
  KvConfig config;
  config.expiries_per_check = 10;
  Cluster cluster(3, config);
  cluster.elect(1);
  cluster.settle();
  for (int i = 1; i <= 35; ++i) {
    settled(cluster, cluster.grant(1, 5, i));
  }
  cluster.commits = false;
  cluster.pass(8s);
  EXPECT_EQ(cluster.log.size(), 45U) << "ten on their way";
  cluster.commits = true;
  cluster.commit();
  cluster.pass(600ms);
  EXPECT_EQ(cluster[1].store->leases().size(), 15U);
  cluster.pass(2s);
  EXPECT_TRUE(cluster[1].store->leases().empty());
}

TEST(Leases, TheListIsLocal) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  settled(cluster, cluster.grant(1, 50, 7));
  settled(cluster, cluster.grant(1, 5, 8));
  const auto list = [&](int node) {
    return cluster
        .submit([&](service::ResponseCallback to) {
          return cluster[node].service->lease_leases(Buffer(), Instant::max(), to);
        })
        .response.body;
  };
  EXPECT_EQ(list(1).view(), "\x12\x02\x08\x08\x12\x02\x08\x07") << "by expiry on the leader";
  EXPECT_EQ(list(2).view(), "\x12\x02\x08\x07\x12\x02\x08\x08");
}

}  // namespace
}  // namespace quorate::etcd
