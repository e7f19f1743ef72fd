// When the cluster version is raised. See docs/internals/design/membership.md#the-cluster-version.

#include "etcd/service/version_monitor.h"

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

class VersionKeeperTest : public ::testing::Test {
 protected:
  /// Restarts a node as another version. Like every node it then publishes itself.
  void start_as(int node, Version version) {
    cluster_[node].runs_as = version;
    cluster_[node].restart();
    cluster_.announce(cluster_[node], cluster_.leader);
    cluster_.submit([&](service::ResponseCallback to) {
      return cluster_[node].service->publish_member(Buffer(), Instant::max(), to);
    });
    cluster_.settle();
  }
  void expect_version(Version version) {
    for (int node = 1; node <= 3; ++node) {
      EXPECT_EQ(cluster_[node].service->cluster_version(), version) << node;
      EXPECT_EQ(cluster_[node].store->cluster_version(), version) << node;
    }
  }
  Cluster cluster_;
};

TEST_F(VersionKeeperTest, RisesWhenTheLastMemberHasTheNewProgram) {
  cluster_.elect(1);
  for (const int node : {1, 2, 3}) {
    start_as(node, 0);
  }
  expect_version(0);
  start_as(1, 1);
  start_as(2, 1);
  expect_version(0);
  start_as(2, 0);  // a rollback
  start_as(3, 1);
  expect_version(0);
  start_as(2, 1);
  expect_version(1);
}

TEST_F(VersionKeeperTest, EvenAFollowerStoresTheOldestVersionOfPeersWithoutWaitingForAnyMember) {
  cluster_.elect(1);
  start_as(1, kNewestVersion);
  expect_version(0);
  cluster_[2].oldest_version = kOldestVersion;
  start_as(2, kNewestVersion);
  expect_version(kOldestVersion);
  start_as(3, kNewestVersion);
  expect_version(kNewestVersion);
}

TEST_F(VersionKeeperTest, ANewLeaderFinishesIt) {
  cluster_.elect(1);
  start_as(1, 1);
  start_as(2, 1);
  cluster_.commits = false;
  start_as(3, 1);
  cluster_.commit();  // the leader appends the raise once it has applied the publish command
  cluster_.settle();
  expect_version(0);
  cluster_.commits = true;
  cluster_.elect(0);
  cluster_.lose_uncommitted(consensus::Dropped::Outcome::never);
  cluster_.elect(2);
  cluster_.settle();
  expect_version(1);
}

TEST_F(VersionKeeperTest, ARaiseWithUnknownOutcomeIsTriedAgain) {
  cluster_.elect(1);
  start_as(1, 1);
  start_as(2, 1);
  cluster_.commits = false;
  start_as(3, 1);
  cluster_.commit();
  cluster_.settle();
  cluster_.lose_uncommitted(consensus::Dropped::Outcome::unknown);
  cluster_.commits = true;
  cluster_.settle();
  expect_version(0);
  cluster_.pass(10s);  // longer than the request timeout
  expect_version(1);
}

TEST_F(VersionKeeperTest, RisesWithoutAnyClientAfterTheLeaderWasBusy) {
  cluster_.elect(1);
  start_as(1, 1);
  start_as(2, 1);
  cluster_.commits = false;
  start_as(3, 1);
  cluster_.pass(10s);  // no timer of an earlier request is left
  cluster_[1].has_backpressure = true;
  cluster_.commits = true;
  cluster_.commit();
  cluster_.settle();
  expect_version(0);
  cluster_[1].has_backpressure = false;
  cluster_.pass(1s);
  expect_version(1);
}

TEST_F(VersionKeeperTest, RisesWhenTheLastOldMemberIsRemoved) {
  cluster_.elect(1);
  start_as(1, 1);
  start_as(2, 1);
  expect_version(0);
  cluster_[1].own.membership.voters = {NodeId(1), NodeId(2)};
  cluster_[1].service->events().on_configuration_changed(
      {.membership = cluster_[1].own.membership, .id = {LogIndex(9), Term(2)}, .committed = true, .member_urls = {}});
  cluster_.settle();
  expect_version(1);
}

TEST_F(VersionKeeperTest, TheNextVersionsCommandWaitsForTheClustersVersion) {
  cluster_.elect(1);
  for (const int node : {1, 2, 3}) {
    start_as(node, 1);
  }
  const std::size_t entries = cluster_.log.size();
  cluster_.elect(2);
  cluster_.settle();
  EXPECT_EQ(cluster_.log.size(), entries) << "version 1 does not know it";
}

}  // namespace
}  // namespace quorate::etcd
