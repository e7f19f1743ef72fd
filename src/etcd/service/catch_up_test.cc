// L-08: a restarted member shows its own state only after it has executed everything that was committed before.

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"

namespace quorate::service {
namespace {

using test::Asked;
using test::Cluster;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// Sends all requests that show a member's own state.
std::vector<Asked*> ask_all(Cluster& cluster, int node) {
  KvService& service = *cluster[node].service;
  const Buffer get_alarms = codec::encode_request(codec::AlarmRequest{});
  return {&cluster.range(node, "a", true),
          &cluster.ask([&](AnswerTo to) { return service.hash_kv(Buffer(), Instant::max(), to); }),
          &cluster.ask([&](AnswerTo to) { return service.txn(Buffer(), Instant::max(), to); }),
          &cluster.ask([&](AnswerTo to) { return service.alarm(get_alarms, Instant::max(), to); }),
          &cluster.ask([&](AnswerTo to) { return service.lease_leases(Buffer(), Instant::max(), to); }),
          &cluster.ask([&](AnswerTo to) { return service.await_catch_up(Instant::max(), to); }),
          &cluster.keep_alive(node, 7),
          &cluster.time_to_live(node, 7)};
}

void expect_outcome(const std::vector<Asked*>& all, Outcome outcome) {
  for (std::size_t i = 0; i < all.size(); ++i) {
    EXPECT_EQ(all[i]->answers, 1) << i;
    EXPECT_EQ(all[i]->answer.outcome, outcome) << i;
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
  const std::vector<Asked*> early = ask_all(cluster, 3);
  cluster.pass(4s);
  for (const Asked* one : early) {
    EXPECT_EQ(one->answers, 0);
  }
  cluster.pass(2s);
  expect_outcome(early, Outcome::waits_for_leader);
  expect_outcome(ask_all(cluster, 3), Outcome::waits_for_leader);
  EXPECT_EQ(cluster[3].service->catch_up_state(), Outcome::waits_for_leader);
  cluster.elect(1);
  cluster.wait_for_catch_up(3);  // it catches up without a client request
  cluster.elect(0);
  EXPECT_TRUE(cluster.range(3, "a", true).ok()) << "from then on without a leader";
}

TEST(CatchUp, EarlierCommittedEntriesMustBeExecuted) {
  Cluster cluster;
  cluster.elect(1);
  cluster[3].executes = false;
  cluster.put(1, "a", "1");
  cluster.settle();
  cluster[3].restart();
  cluster.elect(1);
  Asked& early = cluster.range(3, "a", true);
  cluster.pass(6s);
  EXPECT_EQ(early.answer.outcome, Outcome::catching_up);
  EXPECT_EQ(cluster.range(3, "a", true).answer.outcome, Outcome::catching_up);
  cluster[3].executes = true;
  cluster[3].execute();
  cluster.pass(1s);
  Asked& read = cluster.range(3, "a", true);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read.answer.revision, 2);
}

// A request for the newest state would only time out.
TEST(CatchUp, AMemberThatIsFarBehindRefusesAtOnce) {
  Cluster cluster;
  cluster.elect(1);
  cluster.put(1, "a", "1");
  cluster.wait_for_catch_up(3);
  cluster[3].snapshot_begun = cluster.loop.now();
  Asked& early = cluster.put(3, "a", "2");
  cluster.pass(2s);
  EXPECT_TRUE(early.ok()) << "most snapshots are short";
  EXPECT_EQ(cluster.put(3, "a", "3").answer.outcome, Outcome::catching_up);
  EXPECT_EQ(cluster.range(3, "a").answer.outcome, Outcome::catching_up);
  EXPECT_TRUE(cluster.range(3, "a", true).ok()) << "its old state is whole";
  cluster[3].snapshot_begun.reset();
  Asked& late = cluster.put(3, "a", "4");
  cluster.pass(1s);
  EXPECT_TRUE(late.ok());

  cluster[3].executes = false;
  cluster.put(1, "a", "5");
  cluster[3].restart();
  cluster.elect(1);
  cluster.pass(6s);
  EXPECT_EQ(cluster.put(3, "a", "6").answer.outcome, Outcome::catching_up);
  EXPECT_EQ(cluster.range(3, "a").answer.outcome, Outcome::catching_up);
}

TEST(CatchUp, WaitingRequestsAreAnsweredAfterTheCatchUp) {
  Cluster cluster;
  cluster[3].restart();
  const std::vector<Asked*> early = ask_all(cluster, 3);
  cluster.pass(1s);
  cluster.elect(1);
  cluster.pass(1s);
  expect_outcome(early, Outcome::ok);
}

TEST(CatchUp, AHashThatHasWaitedGetsAllItsSlices) {
  Cluster cluster;
  cluster.elect(1);
  cluster.put(1, "a", "1");
  cluster.pass(1s);
  cluster.elect(0);
  cluster[3].records->behaviour = {.pending_per_million = 1'000'000, .lookup_delay = 1ms};
  cluster[3].reopen();  // the hash must wait for the engine, so it needs a second slice
  const std::vector<Asked*> early = ask_all(cluster, 3);
  cluster.pass(1s);
  cluster.elect(1);
  cluster.pass(1s);
  expect_outcome(early, Outcome::ok);
}

TEST(CatchUp, AWriteOfThisIncarnationEndsTheCatchUp) {
  Cluster cluster;
  cluster.has_quorum = false;  // so no read round succeeds
  cluster.elect(1);
  cluster.settle();
  EXPECT_EQ(cluster[2].service->catch_up_state(), Outcome::catching_up);
  cluster.put(2, "a", "1");
  cluster.settle();
  EXPECT_EQ(cluster[2].service->catch_up_state(), Outcome::ok);
  EXPECT_EQ(cluster[3].service->catch_up_state(), Outcome::catching_up);
}

}  // namespace
}  // namespace quorate::service
