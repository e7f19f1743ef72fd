// Writes through leader and followers: completed after they are applied, appended at most once, and reported as unknown
// if necessary.

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"
#include "etcd/service/cost/request_estimate.h"
#include "etcd/store/store_world_for_test.h"
#include "service/serving/served_group.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using test::Dropped;
using test::Submitted;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

TEST(WriteRouter, PutOnTheLeaderCompletesWhenAppliedThere) {
  Cluster cluster;
  cluster.elect(1);
  cluster.commits = false;
  Submitted& put = cluster.put(1, "a", "1");
  cluster.settle();
  EXPECT_EQ(put.responses, 0);
  cluster.commit();
  cluster.settle();
  ASSERT_TRUE(put.ok());
  EXPECT_EQ(put.response.revision, 2);
  EXPECT_EQ(put.response.term, cluster.term);
}

TEST(WriteRouter, OneCostlyCommandIsUnappliedAndAPauseFollowsIfOthersHaveWaited) {
  store::test::TxnBuilder txn;
  for (int i = 0; i < 128; ++i) {
    txn.compare_value(wire::CompareRequest::equal, "large", "");
  }
  txn.put(false, {.key = "mark"});
  for (const bool has_others : {false, true}) {
    Cluster cluster;
    cluster.elect(1);
    cluster.put(1, "large", std::string(1U << 20, 'x'));
    cluster.settle();
    const auto send_costly = [&](std::uint64_t node) -> Submitted& {
      return cluster.submit([&](service::ResponseCallback to) {
        return cluster[node].service->txn(Buffer::copy_of(txn.bytes), Instant::max(), to);
      });
    };
    cluster.commits = false;
    const Submitted& first = send_costly(1);
    const Submitted& second = send_costly(2);
    cluster.settle();
    const Submitted& last = has_others ? cluster.put(3, "modest", "") : first;
    cluster.pass(1s);
    cluster.commits = true;
    cluster.commit();
    cluster.settle();
    EXPECT_TRUE(first.ok() && last.ok());
    EXPECT_EQ(second.responses, 0);
    const Submitted& third = send_costly(1);
    cluster.pass(500ms);
    EXPECT_EQ(second.responses, has_others ? 0 : 1);
    cluster.pass(1s);
    EXPECT_TRUE(second.ok() && third.ok());
    EXPECT_LT(second.response.revision, third.response.revision);
  }
}

TEST(RequestEstimate, CountsOnlyTheKeysInAComparedInterval) {
  Cluster cluster;
  cluster.elect(1);
  for (const char* key : {"a", "b", "c", "d"}) {
    cluster.put(1, key, "");
  }
  cluster.settle();
  const auto work_until = [&](ByteView end, std::int32_t target = 0) {
    return estimate_txn(store::test::TxnBuilder().compare(target, 0, "b", 0, end).bytes, *cluster[1].store).work;
  };
  EXPECT_EQ(work_until("d"), 2U);
  EXPECT_EQ(work_until(ByteView("\0", 1)), 3U);
  EXPECT_EQ(work_until("a"), 0U);
  cluster.put(1, "c", std::string(64'000, 'x'));
  cluster.settle();
  EXPECT_LT(work_until("c", wire::CompareRequest::value), 20U);
  EXPECT_GE(work_until("d", wire::CompareRequest::value), 2 * kWorkOfRead + 1000);
}

TEST(WriteRouter, FollowerForwardsWritesTogetherAndRespondsAfterApplying) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();  // exchanges the hellos
  const std::size_t before = cluster.flights.size();
  cluster[2].applies = false;
  service::ResponseCallback nobody;
  for (int i = 0; i < 10; ++i) {
    cluster[2].service->put(wire::encode_request(wire::PutRequest{.key = "k"}), Instant::max(), nobody);
  }
  Submitted& last = cluster.put(2, "b", "1");
  cluster.settle();
  EXPECT_EQ(cluster.flights.size(), before + 1);
  EXPECT_EQ(cluster.log.size(), 11U);
  EXPECT_EQ(cluster[1].store->revision(), 12);
  EXPECT_EQ(last.responses, 0);
  cluster[2].applies = true;
  cluster[2].apply_committed();
  cluster.settle();
  ASSERT_TRUE(last.ok());
  EXPECT_EQ(last.response.revision, 12);
}

TEST(WriteRouter, AreRefusedWhileApplyingIsFarBehindTheCommits) {
  Cluster cluster(3, {{.max_unapplied_entries = 5}});
  cluster.elect(1);
  cluster.settle();
  cluster[2].applies = false;
  for (int i = 0; i < 5; ++i) {
    (void)cluster.put(1, "a", "1");
    cluster.settle();
  }
  Submitted& last = cluster.put(2, "a", "2");  // the applied index is five entries behind, which is still allowed
  cluster.settle();
  EXPECT_EQ(last.responses, 0);
  const Submitted& refused = cluster.put(2, "a", "3");
  cluster.settle();
  ASSERT_EQ(refused.responses, 1);
  EXPECT_EQ(refused.response.outcome, service::Outcome::too_many_requests);
  EXPECT_EQ(cluster.log.size(), 6U);
  cluster[2].applies = true;
  cluster[2].apply_committed();
  Submitted& later = cluster.put(2, "a", "4");
  cluster.settle();
  EXPECT_TRUE(last.ok());
  EXPECT_TRUE(later.ok());
}

TEST(WriteRouter, WithoutALeaderTheyWaitForOne) {
  Cluster cluster;
  Submitted& put = cluster.put(2, "a", "1");
  cluster.pass(3s);
  EXPECT_EQ(put.responses, 0);
  cluster.elect(1);
  cluster.settle();
  EXPECT_TRUE(put.ok());
  EXPECT_EQ(cluster.log.size(), 1U);
}

TEST(WriteRouter, WithoutALeaderUntilTheDeadlineTheyTimeOut) {
  Cluster cluster;
  Submitted& put = cluster.put(2, "a", "1");
  cluster.pass(6900ms);
  EXPECT_EQ(put.responses, 0);
  cluster.pass(200ms);
  ASSERT_EQ(put.responses, 1);
  EXPECT_EQ(put.response.outcome, service::Outcome::timed_out);
  EXPECT_FALSE(put.response.may_be_appended);
}

TEST(WriteRouter, ADeadlineOfTheClientComesFirst) {
  Cluster cluster;
  Submitted& put = cluster.put(2, "a", "1", 0, cluster.loop.now() + 1s);
  cluster.pass(990ms);
  EXPECT_EQ(put.responses, 0);
  cluster.pass(40ms);
  EXPECT_EQ(put.responses, 1);
}

TEST(WriteRouter, ThoseDroppedWithoutEffectAreProposedAgain) {
  Cluster cluster;
  cluster.elect(1);
  cluster.commits = false;
  Submitted& put = cluster.put(1, "a", "1");
  cluster.lose_uncommitted(Dropped::Outcome::never);
  cluster.commits = true;
  cluster.elect(2);
  cluster.settle();
  EXPECT_TRUE(put.ok());
  ASSERT_EQ(cluster.log.size(), 1U);
  EXPECT_EQ(cluster.log[0].proposer, NodeId(2));
}

// K-07, K-09.
TEST(WriteRouter, UnknownOnesAreNeverAppendedAgain) {
  Cluster cluster;
  cluster.elect(1);
  cluster.commits = false;
  Submitted& put = cluster.put(1, "a", "1");
  cluster.lose_uncommitted(Dropped::Outcome::unknown);
  cluster.commits = true;
  cluster.elect(2);
  cluster.elect(1);
  cluster.pass(6s);
  EXPECT_EQ(put.responses, 0);
  EXPECT_TRUE(cluster.log.empty());
  cluster.pass(2s);
  ASSERT_EQ(put.responses, 1);
  EXPECT_NE(put.response.outcome, service::Outcome::ok);
  EXPECT_TRUE(cluster.log.empty());
}

TEST(WriteRouter, UnknownOnesSucceedWhenTheyAreApplied) {
  Cluster cluster;
  cluster.elect(1);
  cluster.commits = false;
  Submitted& put = cluster.put(1, "a", "1");
  cluster[1].service->events().on_dropped(cluster.log[0].request_id, Dropped::Outcome::unknown);
  cluster.elect(2);
  cluster.commit();
  cluster.settle();
  EXPECT_TRUE(put.ok());
  EXPECT_EQ(cluster.traces.counts["service.unknown_applied"], 1);
}

TEST(WriteRouter, ForwardedOnesWaitWhenTheLeaderChanges) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.commits = false;
  Submitted& put = cluster.put(2, "a", "1");
  cluster.settle();
  EXPECT_EQ(cluster.log.size(), 1U);
  cluster.elect(3);
  cluster.pass(1s);
  EXPECT_EQ(cluster.log.size(), 1U) << "not sent to the new leader";
  cluster.commit();
  cluster.settle();
  EXPECT_TRUE(put.ok());
}

// K-09: when a leader hangs or fails, a client waits only for the election.
TEST(WriteRouter, ForwardedOnesGoToTheNextLeaderWhenItsTermBeganWithoutThem) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  Submitted& put = cluster.put(2, "a", "1");
  const std::size_t forwarded = cluster.flights.size() - 1;
  cluster[1].is_cut_off = true;  // it hangs and has not read the write
  cluster.settle();
  cluster.elect(3);
  cluster.pass(1s);
  EXPECT_TRUE(cluster.log.empty()) << "the old leader may have appended it";
  cluster[2].service->events().on_term_applied(cluster.term);
  cluster.settle();
  EXPECT_TRUE(put.ok());
  EXPECT_EQ(cluster.log.size(), 1U);

  // The old leader continues, leads again, and only then reads the old messages.
  cluster[1].is_cut_off = false;
  cluster.elect(1);
  cluster.deliver(forwarded);
  cluster.settle();
  EXPECT_EQ(cluster.log.size(), 1U) << "it was only for a leader of the first term";
}

TEST(WriteRouter, OnesThatASnapshotMayContainAreNotSentAgain) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.commits = false;
  Submitted& put = cluster.put(2, "a", "1");
  cluster.settle();
  cluster.elect(3);
  cluster[2].service->on_replaced(7);
  cluster[2].service->events().on_term_applied(cluster.term);
  cluster.pass(8s);
  EXPECT_EQ(cluster.log.size(), 1U);
  EXPECT_EQ(put.response.outcome, service::Outcome::timed_out);
}

TEST(WriteRouter, ATermThatRisesUnderTheSameLeaderIsLearnedByItsRefusal) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.term = cluster.term.next();
  cluster.announce(cluster[1], NodeId(1));
  cluster[2].own.term = cluster.term;  // the service gets no role change for it
  Submitted& put = cluster.put(2, "a", "1");
  cluster.pass(200ms);
  EXPECT_TRUE(put.ok());
}

// K-08: the origin retries on the new leader; no node forwards a forwarded write again.
TEST(WriteRouter, ARefusalOfANodeThatDoesNotLeadLetsThemTryAgain) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.leader = NodeId(3);
  cluster.announce(cluster[1], NodeId(3));  // node 2 does not know yet
  Submitted& put = cluster.put(2, "a", "1");
  cluster.settle();
  EXPECT_EQ(put.responses, 0);
  EXPECT_GE(cluster.traces.counts["service.forward_refused"], 1);
  cluster.elect(3);
  cluster.settle();
  EXPECT_TRUE(put.ok());
  EXPECT_EQ(cluster.log.size(), 1U);
}

// after a leadership transfer, a write must not wait for the next retry interval.
TEST(WriteRouter, ARefusalOfAFormerLeaderLetsThemAskTheNewOneAtOnce) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  Submitted& put = cluster.put(2, "a", "1");
  cluster.elect(3);  // the write is on its way to node 1
  cluster.settle();
  EXPECT_EQ(cluster.traces.counts["service.forward_refused"], 1);
  EXPECT_TRUE(put.ok()) << "within 5 ms";
  EXPECT_EQ(cluster.log.size(), 1U);
}

TEST(WriteRouter, AWriteThatTheLeadersCoreDropsIsRefusedToItsOrigin) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.commits = false;
  Submitted& put = cluster.put(2, "a", "1");
  cluster.pass(5s);  // the leader has hung for long, but the origin still waits
  Submitted& later = cluster.put(2, "b", "1");
  cluster.settle();
  cluster.lose_uncommitted(Dropped::Outcome::never);
  cluster.commits = true;
  cluster.pass(200ms);
  EXPECT_TRUE(put.ok());
  EXPECT_TRUE(later.ok());
  EXPECT_EQ(cluster.log.size(), 2U);
}

// A leader that was suspended refuses old writes before its links are connected again.
TEST(WriteRouter, ARefusalWaitsForTheLink) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.commits = false;
  Submitted& put = cluster.put(2, "a", "1");
  cluster.settle();
  for (const auto& [one, other] : {std::pair{1, 2}, {2, 1}}) {
    cluster[one].service->events().on_peer_down(NodeId(static_cast<std::uint64_t>(other)));
    cluster.broken.emplace(static_cast<std::uint64_t>(one), static_cast<std::uint64_t>(other));
  }
  cluster.commits = true;
  cluster.elect(3);
  cluster.lose_uncommitted(Dropped::Outcome::never);
  cluster.pass(1s);
  EXPECT_EQ(put.responses, 0);
  EXPECT_TRUE(cluster.log.empty());
  cluster.broken.clear();
  cluster.pass(200ms);
  EXPECT_TRUE(put.ok());
  EXPECT_EQ(cluster.log.size(), 1U);
}

// K-07.
TEST(WriteRouter, RepeatedMessagesAppendNothingTwice) {
  Cluster cluster;
  cluster.copies = 3;
  cluster.elect(1);
  cluster.settle();
  for (int i = 0; i < 20; ++i) {
    cluster.put(2, "a", std::to_string(i));
  }
  cluster.pass(1s);
  EXPECT_EQ(cluster.log.size(), 20U);
  EXPECT_GT(cluster.traces.counts["service.message_repeated"], 10);
  for (const auto& submitted : cluster.submitted) {
    EXPECT_TRUE(submitted->ok());
  }
}

TEST(WriteRouter, AMessageForAnEarlierIncarnationOfTheLeaderIsNotTaken) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  Submitted& put = cluster.put(2, "a", "1");
  const std::size_t forwarded = cluster.flights.size() - 1;
  cluster.settle();
  EXPECT_TRUE(put.ok());
  cluster[1].restart();
  cluster.elect(1);
  cluster.deliver(forwarded);
  cluster.settle();
  EXPECT_EQ(cluster.log.size(), 1U);
  EXPECT_EQ(cluster.traces.counts["service.message_to_earlier_incarnation"], 1);
  EXPECT_TRUE(cluster.put(2, "b", "1").responses == 0);
  cluster.settle();
  EXPECT_TRUE(cluster.submitted.back()->ok());
}

TEST(WriteRouter, ItemsThatTheLinkDidNotTakeAreSentLater) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster.broken = {{NodeId(2), NodeId(1)}};
  Submitted& put = cluster.put(2, "a", "1");
  cluster.pass(1s);
  EXPECT_EQ(put.responses, 0);
  cluster.broken.clear();
  cluster.pass(200ms);
  EXPECT_TRUE(put.ok());
}

TEST(WriteRouter, PushedBackTheyWaitForRoom) {
  Cluster cluster;
  cluster.elect(1);
  cluster.settle();
  cluster[1].has_backpressure = true;
  Submitted& own = cluster.put(1, "a", "1");
  Submitted& forwarded = cluster.put(2, "b", "1");
  cluster.pass(1s);
  EXPECT_EQ(own.responses + forwarded.responses, 0);
  cluster[1].has_backpressure = false;
  cluster.pass(200ms);
  EXPECT_TRUE(own.ok());
  EXPECT_TRUE(forwarded.ok());
  cluster[1].has_backpressure = true;
  Submitted& refused = cluster.put(1, "a", "2");
  cluster.pass(8s);
  EXPECT_EQ(refused.response.outcome, service::Outcome::too_many_requests);
}

// K-09.
TEST(WriteRouter, TimeOutsNameTheLikelyCause) {
  Cluster cluster;
  cluster.elect(1);
  cluster.commits = false;
  cluster.pass(10s);
  Submitted& plain = cluster.put(1, "a", "1");
  cluster.pass(8s);
  EXPECT_EQ(plain.response.outcome, service::Outcome::timed_out);
  EXPECT_TRUE(plain.response.may_be_appended);

  cluster.elect(2);
  cluster.settle();
  Submitted& lost = cluster.put(1, "a", "1");
  Submitted& also_lost = cluster.put(3, "a", "1");
  cluster.pass(1s);
  cluster.elect(1);
  cluster.pass(8s);
  EXPECT_EQ(lost.response.outcome, service::Outcome::timed_out_leader_lost);
  EXPECT_EQ(also_lost.response.outcome, service::Outcome::timed_out) << "only who leads now says so, as etcd 3.7.3";

  cluster.elect(2);
  cluster.settle();
  Submitted& link = cluster.put(1, "a", "1");
  cluster.pass(1s);
  cluster[1].service->events().on_peer_down(NodeId(2));
  cluster.pass(8s);
  EXPECT_EQ(link.response.outcome, service::Outcome::timed_out_connection);
}

TEST(WriteRouter, QueuesAndRequestsAreBounded) {
  KvConfig config;
  config.max_pending_requests = 3;
  config.max_request_bytes = 100;
  Cluster cluster(3, config);
  for (int i = 0; i < 4; ++i) {
    cluster.put(1, "a", "1");
  }
  EXPECT_EQ(cluster.submitted[2]->responses, 0);
  EXPECT_EQ(cluster.submitted[3]->response.outcome, service::Outcome::too_many_requests);
  EXPECT_EQ(cluster.range(1, "a").response.outcome, service::Outcome::too_many_requests) << "reads share the limit";
  cluster.elect(1);
  cluster.settle();
  EXPECT_TRUE(cluster.submitted[2]->ok());
  EXPECT_EQ(cluster.put(1, "a", std::string(100, 'x')).response.outcome, service::Outcome::request_too_large);
}

TEST(WriteRouter, InvalidOnesAreRefusedAtOnce) {
  Cluster cluster;
  const Submitted& put = cluster.put(1, "", "1");
  EXPECT_EQ(put.response.outcome, service::Outcome::failed);
  EXPECT_EQ(put.response.failure, store::Failure::empty_key);
}

// K-11.
TEST(WriteRouter, AFullStoreRaisesTheAlarmAndAcceptsOnlyWritesThatDoNotGrowIt) {
  KvConfig config;
  config.quota_bytes = 4000;
  Cluster cluster(3, config);
  cluster.elect(1);
  cluster.settle();
  bool full = false;
  std::size_t alarms = 0;  // before the write that is refused
  for (int i = 0; i < 40 && !full; ++i) {
    alarms = cluster[2].store->alarms().size();
    const Submitted& put = cluster.put(2, "k" + std::to_string(i), std::string(100, 'x'));
    cluster.settle();
    full = put.response.outcome == service::Outcome::no_space;
  }
  ASSERT_TRUE(full);
  EXPECT_EQ(alarms, 1U) << "a monitor that asks right after the refusal must see it";
  cluster.settle();
  EXPECT_EQ(cluster[3].store->alarms().size(), 1U);
  EXPECT_EQ(cluster[3].store->alarms()[0].member, 2U);
  EXPECT_EQ(cluster.put(1, "small", "").response.outcome, service::Outcome::no_space) << "on every node";
  const Submitted& erased = cluster.submit([&](service::ResponseCallback to) {
    return cluster[2].service->delete_range(wire::encode_request(wire::DeleteRangeRequest{.key = "k1"}), Instant::max(),
                                            to);
  });
  cluster.settle();
  EXPECT_TRUE(erased.ok());
  const wire::AlarmRequest disarm{.action = wire::AlarmRequest::deactivate, .member = 2, .alarm = 1};
  cluster.submit([&](service::ResponseCallback to) {
    return cluster[1].service->alarm(wire::encode_request(disarm), Instant::max(), to);
  });
  cluster.settle();
  EXPECT_TRUE(cluster.submitted.back()->ok());
  EXPECT_TRUE(cluster[3].store->alarms().empty());
}

TEST(WriteRouter, AbandonedOnesGetNoResponse) {
  Cluster cluster;
  cluster.elect(1);
  Submitted& put = cluster.put(1, "a", "1");
  cluster[1].service->abandon(put.ticket);
  Submitted& refused = cluster.submit([&](service::ResponseCallback to) {
    const Ticket ticket = cluster[1].service->put(Buffer(), Instant::max(), to);
    cluster[1].service->abandon(ticket);
    return ticket;
  });
  cluster.settle();
  EXPECT_EQ(put.responses, 0);
  EXPECT_EQ(refused.responses, 0);
  EXPECT_EQ(cluster[1].store->revision(), 2) << "it happened all the same";
}

TEST(WriteRouter, AFollowerKeepsALargeRequestForAWhileAfterItIsAbandoned) {
  Cluster cluster;
  cluster.elect(1);
  cluster.commits = false;
  const std::string value(20'000, 'x');
  const Submitted& put = cluster.put(2, "a", value);
  cluster.settle();
  const group::RequestOrigin origin = group::decode_command(cluster.log.back().command.view())->header.request;
  const group::GroupEvents& follower = cluster[2].events();
  EXPECT_TRUE(follower.pending_request(origin).contains(value));
  cluster[2].service->abandon(put.ticket);
  cluster.pass(1s);
  EXPECT_TRUE(follower.pending_request(origin).contains(value));
  EXPECT_EQ(follower.pending_request({origin.origin, Incarnation(99), origin.number}), "");
  cluster.pass(10s);
  EXPECT_EQ(follower.pending_request(origin), "");
}

TEST(WriteRouter, PhysicalCompactionCompletesAfterTheRemoval) {
  Cluster cluster;
  cluster.elect(1);
  for (int i = 0; i < 5; ++i) {
    cluster.put(1, "a", "1");
    cluster.settle();
  }
  cluster.pass(1s);
  const wire::CompactionRequest request{.revision = 4, .physical = true};
  Submitted& compacted = cluster.submit([&](service::ResponseCallback to) {
    return cluster[1].service->compact(wire::encode_request(request), Instant::max(), to);
  });
  cluster.settle();
  EXPECT_EQ(cluster[1].store->compact_revision(), 4);
  EXPECT_EQ(compacted.responses, 0);
  cluster.pass(1s);
  EXPECT_TRUE(compacted.ok());
}

TEST(WriteRouter, ADefragmentationWaitsForACompactionButNotForEver) {
  Cluster cluster;
  cluster.elect(1);
  for (int i = 0; i < 5; ++i) {
    cluster.put(1, "a", "1");
    cluster.settle();
  }
  const auto slow_reader = cluster[1].store->pin(2);
  const wire::CompactionRequest request{.revision = 4};
  cluster.submit([&](service::ResponseCallback to) {
    return cluster[1].service->compact(wire::encode_request(request), Instant::max(), to);
  });
  cluster.settle();
  int calls = 0;
  cluster[1].service->after_compaction([&calls] { ++calls; });
  cluster.pass(1s);
  EXPECT_EQ(calls, 0);
  cluster.pass(2s);
  EXPECT_EQ(calls, 1);
}

// O-08.
TEST(WriteRouter, ShuttingDownCompletesEverything) {
  Cluster cluster;
  Submitted& put = cluster.put(1, "a", "1");
  Submitted& range = cluster.range(1, "a");
  cluster[1].service->shut_down();
  EXPECT_EQ(put.response.outcome, service::Outcome::stopped);
  EXPECT_EQ(range.response.outcome, service::Outcome::stopped);
  EXPECT_EQ(cluster.put(1, "a", "1").response.outcome, service::Outcome::stopped);
  cluster.pass(10s);
  EXPECT_EQ(put.responses, 1);
}

// The leader may still append such a write, and then does not send it back.
TEST(WriteRouter, KeepsTheBytesOfALargeForwardedWriteThatHasTimedOut) {
  Cluster cluster(3, KvConfig());
  cluster.elect(1);
  cluster.commits = false;
  const Submitted& put = cluster.put(2, "a", std::string(100'000, 'x'));
  cluster.pass(KvConfig().request_timeout + 1s);
  ASSERT_EQ(put.responses, 1);
  const group::RequestOrigin origin{NodeId(2), Incarnation(cluster[2].incarnation), put.ticket};
  EXPECT_GT(cluster[2].service->events().pending_request(origin).size(), 100'000U);
}

TEST(WriteRouter, TheWriteOfALeavingMemberIsNotAppendedAndIsRefusedAfterItsRemoval) {
  for (const int leader : {1, 3}) {
    service::ServedGroups served;
    KvConfig config;
    config.served_groups = &served;
    Cluster cluster(3, config);
    cluster.elect(leader);
    cluster.put(3, "a", "1");
    cluster.settle();
    consensus::Membership& members = cluster[leader].own.membership;
    members.outgoing_voters = members.voters;
    std::erase(members.voters, NodeId(3));
    cluster[leader].service->events().on_configuration_changed({.membership = members, .id = {}, .member_urls = {}});
    const std::size_t entries = cluster.log.size();
    const Submitted& late = cluster.put(3, "a", "2");
    const Submitted& other = cluster.put(2, "b", "1");
    cluster.pass(200ms);
    EXPECT_TRUE(other.ok());
    EXPECT_EQ(late.responses, 0);

    served.by_id.at(GroupId(1))->on_tick({.obstacle = service::Obstacle::removal});
    cluster.pass(200ms);
    EXPECT_EQ(late.response.outcome, service::Outcome::catching_up);
    EXPECT_EQ(cluster.log.size(), entries + 1);
  }
}

}  // namespace
}  // namespace quorate::etcd
