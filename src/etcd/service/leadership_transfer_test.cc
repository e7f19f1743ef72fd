#include "service/engine/leadership_transfer.h"

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using test::Submitted;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

Submitted& move_leader(Cluster& cluster, int node, std::uint64_t to, Instant deadline = Instant::max()) {
  return cluster.submit(
      [&](service::ResponseCallback whom) { return cluster[node].service->move_leader(NodeId(to), deadline, whom); });
}

//
TEST(LeadershipTransfer, CompletesWhenTheTargetLeads) {
  Cluster cluster;
  cluster.elect(1);
  const Submitted& transfer = move_leader(cluster, 1, 2);
  EXPECT_EQ(transfer.responses, 0);
  EXPECT_EQ(cluster[1].transfers, std::vector<NodeId>{NodeId(2)});
  cluster.elect(0);
  EXPECT_EQ(transfer.responses, 0) << "nobody leads yet";
  cluster.elect(2);
  EXPECT_TRUE(transfer.ok());
  cluster.elect(1);
  cluster.elect(2);
  EXPECT_EQ(transfer.responses, 1);
}

TEST(LeadershipTransfer, FailsIfAnotherNodeThanTheTargetLeads) {
  Cluster cluster;
  cluster.elect(1);
  const Submitted& transfer = move_leader(cluster, 1, 2);
  cluster.elect(3);
  EXPECT_EQ(transfer.responses, 0);
  cluster.pass(8s);
  EXPECT_EQ(transfer.response.outcome, service::Outcome::timed_out_transfer);
}

TEST(LeadershipTransfer, OnlyALeaderTransfersAndOnlyToAVoter) {
  Cluster cluster;
  cluster.elect(1);
  EXPECT_EQ(move_leader(cluster, 2, 3).response.outcome, service::Outcome::not_leader);
  EXPECT_EQ(move_leader(cluster, 1, 9).response.outcome, service::Outcome::bad_transferee);
  EXPECT_TRUE(move_leader(cluster, 1, 1).ok()) << "it leads already";
  EXPECT_TRUE(cluster[1].transfers.empty());
}

TEST(LeadershipTransfer, AShutDownEndsTheWait) {
  Cluster cluster;
  cluster.elect(1);
  const Submitted& transfer = move_leader(cluster, 1, 2);
  cluster[1].service->shut_down();
  EXPECT_EQ(transfer.response.outcome, service::Outcome::stopped);
  EXPECT_EQ(move_leader(cluster, 1, 2).response.outcome, service::Outcome::stopped);
}

}  // namespace
}  // namespace quorate::etcd
