// L-08: a restarted member serves its local state only after it has applied everything that was committed before.

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"
#include "service/serving/served_group.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using test::Submitted;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// Sends all requests that are served from a member's local state.
std::vector<Submitted*> query_all(Cluster& cluster, int node) {
  KvService& service = *cluster[node].service;
  const Buffer get_alarms = wire::encode_request(wire::AlarmRequest{});
  return {
      &cluster.range(node, "a", true),
      &cluster.submit([&](service::ResponseCallback to) { return service.hash_kv(Buffer(), Instant::max(), to); }),
      &cluster.submit([&](service::ResponseCallback to) { return service.txn(Buffer(), Instant::max(), to); }),
      &cluster.submit([&](service::ResponseCallback to) { return service.alarm(get_alarms, Instant::max(), to); }),
      &cluster.submit([&](service::ResponseCallback to) { return service.lease_leases(Buffer(), Instant::max(), to); }),
      &cluster.submit([&](service::ResponseCallback to) { return service.await_catch_up(Instant::max(), to); }),
      &cluster.keep_alive(node, 7),
      &cluster.time_to_live(node, 7)};
}

void expect_outcome(const std::vector<Submitted*>& all, service::Outcome outcome) {
  for (std::size_t i = 0; i < all.size(); ++i) {
    EXPECT_EQ(all[i]->responses, 1) << i;
    EXPECT_EQ(all[i]->response.outcome, outcome) << i;
  }
}

TEST(CatchUp, AMemberThatRestartsAloneWaitsAndThenRefuses) {
  Cluster cluster;
  cluster.elect(1);
  cluster.put(1, "a", "1");
  cluster.wait_for_catch_up(3);
  cluster.elect(0);
  EXPECT_TRUE(cluster.range(3, "a", true).ok()) << "a member that did not restart goes on";
  cluster[3].restart();
  const std::vector<Submitted*> early = query_all(cluster, 3);
  cluster.pass(4s);
  for (const Submitted* one : early) {
    EXPECT_EQ(one->responses, 0);
  }
  cluster.pass(2s);
  expect_outcome(early, service::Outcome::waits_for_leader);
  expect_outcome(query_all(cluster, 3), service::Outcome::waits_for_leader);
  EXPECT_EQ(cluster[3].service->catch_up_state(), service::Outcome::waits_for_leader);
  cluster.elect(1);
  cluster.wait_for_catch_up(3);  // it catches up without a client request
  cluster.elect(0);
  EXPECT_TRUE(cluster.range(3, "a", true).ok()) << "from then on without a leader";
}

TEST(CatchUp, EarlierCommittedEntriesMustBeApplied) {
  Cluster cluster;
  cluster.elect(1);
  cluster[3].applies = false;
  cluster.put(1, "a", "1");
  cluster.settle();
  cluster[3].restart();
  cluster.elect(1);
  Submitted& early = cluster.range(3, "a", true);
  cluster.pass(6s);
  EXPECT_EQ(early.response.outcome, service::Outcome::catching_up);
  EXPECT_EQ(cluster.range(3, "a", true).response.outcome, service::Outcome::catching_up);
  cluster[3].applies = true;
  cluster[3].apply_committed();
  cluster.pass(1s);
  Submitted& read = cluster.range(3, "a", true);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read.response.revision, 2);
}

TEST(CatchUp, AMemberThatLeavesWithAFullDiskLetsNoWriteWait) {
  service::ServedGroups served;
  KvConfig config;
  config.served_groups = &served;
  Cluster cluster(3, config);
  cluster.elect(1);
  cluster.wait_for_catch_up(3);
  cluster[3].is_cut_off = true;
  Submitted& waiting = cluster.put(3, "a", "1");
  served.by_id.at(GroupId(1))->on_tick({.snapshot_time = 3s, .obstacle = service::Obstacle::full_disk});
  cluster.settle();
  EXPECT_EQ(waiting.response.outcome, service::Outcome::timed_out_connection);
}

// A linearizable request would only time out.
TEST(CatchUp, AMemberThatIsFarBehindRefusesAtOnce) {
  service::ServedGroups served;  // all members register there, the third one last
  KvConfig config;
  config.served_groups = &served;
  Cluster cluster(3, config);
  const auto tick = [&](Duration snapshot_time) {
    served.by_id.at(GroupId(1))->on_tick({.snapshot_time = snapshot_time});
  };
  cluster.elect(1);
  cluster.put(1, "a", "1");
  cluster.wait_for_catch_up(3);
  tick(2s);
  Submitted& early = cluster.put(3, "a", "2");
  cluster.pass(2s);
  EXPECT_TRUE(early.ok()) << "most snapshots are short";
  cluster.has_quorum = false;  // so the read waits
  Submitted& waiting = cluster.range(3, "a");
  tick(3s);
  cluster.has_quorum = true;
  cluster.settle();
  EXPECT_EQ(waiting.response.outcome, service::Outcome::catching_up);
  EXPECT_EQ(cluster.put(3, "a", "3").response.outcome, service::Outcome::catching_up);
  EXPECT_EQ(cluster.range(3, "a").response.outcome, service::Outcome::catching_up);
  EXPECT_TRUE(cluster.range(3, "a", true).ok()) << "its old state is whole";
  tick(0s);
  Submitted& late = cluster.put(3, "a", "4");
  cluster.pass(1s);
  EXPECT_TRUE(late.ok());

  cluster[3].applies = false;
  cluster.put(1, "a", "5");
  cluster[3].restart();
  cluster.elect(1);
  cluster.pass(6s);
  EXPECT_EQ(cluster.put(3, "a", "6").response.outcome, service::Outcome::catching_up);
  EXPECT_EQ(cluster.range(3, "a").response.outcome, service::Outcome::catching_up);
}

TEST(CatchUp, TheWaitForALeaderDoesNotCountAsBeingFarBehind) {
  Cluster cluster;
  cluster[3].restart();
  cluster.pass(60s);
  cluster.has_quorum = false;  // so no ReadIndex succeeds
  cluster.elect(1);
  cluster.pass(1s);
  ASSERT_EQ(cluster[3].service->catch_up_state(), service::Outcome::catching_up);
  Submitted& write = cluster.put(3, "a", "1");
  cluster.settle();
  EXPECT_TRUE(write.ok());
}

TEST(CatchUp, WaitingRequestsCompleteAfterTheCatchUp) {
  Cluster cluster;
  cluster[3].restart();
  const std::vector<Submitted*> early = query_all(cluster, 3);
  cluster.pass(1s);
  cluster.elect(1);
  cluster.pass(1s);
  expect_outcome(early, service::Outcome::ok);
}

TEST(CatchUp, AHashThatHasWaitedGetsAllItsSlices) {
  Cluster cluster;
  cluster.elect(1);
  cluster.put(1, "a", "1");
  cluster.pass(1s);
  cluster.elect(0);
  cluster[3].records->behaviour = {.pending_per_million = 1'000'000, .lookup_delay = 1ms};
  cluster[3].reopen();  // the hash must wait for the engine, so it needs a second slice
  const std::vector<Submitted*> early = query_all(cluster, 3);
  cluster.pass(1s);
  cluster.elect(1);
  cluster.pass(1s);
  expect_outcome(early, service::Outcome::ok);
}

TEST(CatchUp, AWriteOfThisIncarnationEndsTheCatchUp) {
  Cluster cluster;
  cluster.has_quorum = false;  // so no ReadIndex succeeds
  cluster.elect(1);
  cluster.settle();
  EXPECT_EQ(cluster[2].service->catch_up_state(), service::Outcome::catching_up);
  cluster.put(2, "a", "1");
  cluster.settle();
  EXPECT_EQ(cluster[2].service->catch_up_state(), service::Outcome::ok);
  EXPECT_EQ(cluster[3].service->catch_up_state(), service::Outcome::catching_up);
}

}  // namespace
}  // namespace quorate::etcd
