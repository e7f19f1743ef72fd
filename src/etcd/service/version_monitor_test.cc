// When the cluster version is raised. See docs/internals/design/membership.md#the-cluster-version.

#include "etcd/service/version_monitor.h"

#include <gtest/gtest.h>

#include "etcd/service/cluster_for_test.h"

namespace quorate::etcd {
namespace {

using test::Cluster;
using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

constexpr Version kOld = kOldestVersion;
constexpr Version kNewer = kOldestVersion + 1;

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
    start_as(node, kOld);
  }
  expect_version(kOld);
  start_as(1, kNewer);
  start_as(2, kNewer);
  expect_version(kOld);
  start_as(2, kOld);  // a rollback
  start_as(3, kNewer);
  expect_version(kOld);
  start_as(2, kNewer);
  expect_version(kNewer);
}

TEST_F(VersionKeeperTest, EvenAFollowerStoresTheOldestVersionOfPeersWithoutWaitingForAnyMember) {
  cluster_.elect(1);
  EXPECT_EQ(cluster_[1].store->cluster_version(), 0U);
  start_as(2, kNewer);
  expect_version(kOld);
  start_as(1, kNewer);
  start_as(3, kNewer);
  expect_version(kNewer);
}

TEST_F(VersionKeeperTest, ANewMemberDoesNotEndAHoldAtAnUnsupportedVersion) {
  cluster_.elect(1);
  start_as(1, kOld - 1);
  start_as(2, kOld);
  EXPECT_EQ(cluster_[2].store->cluster_version(), 0U);
  EXPECT_TRUE(has_unsupported_hold(*cluster_[2].store));
  start_as(1, kOld);
  expect_version(kOld);
  start_as(1, kOld - 1);
  EXPECT_FALSE(has_unsupported_hold(*cluster_[2].store)) << "the limit came too late";
}

TEST_F(VersionKeeperTest, ANewLeaderFinishesIt) {
  cluster_.elect(1);
  start_as(1, kNewer);
  start_as(2, kNewer);
  cluster_.commits = false;
  start_as(3, kNewer);
  cluster_.commit();  // the leader appends the raise once it has applied the publish command
  cluster_.settle();
  expect_version(kOld);
  cluster_.commits = true;
  cluster_.elect(0);
  cluster_.lose_uncommitted(consensus::Dropped::Outcome::never);
  cluster_.elect(2);
  cluster_.settle();
  expect_version(kNewer);
}

TEST_F(VersionKeeperTest, ARaiseWithUnknownOutcomeIsTriedAgain) {
  cluster_.elect(1);
  start_as(1, kNewer);
  start_as(2, kNewer);
  cluster_.commits = false;
  start_as(3, kNewer);
  cluster_.commit();
  cluster_.settle();
  cluster_.lose_uncommitted(consensus::Dropped::Outcome::unknown);
  cluster_.commits = true;
  cluster_.settle();
  expect_version(kOld);
  cluster_.pass(10s);  // longer than the request timeout
  expect_version(kNewer);
}

TEST_F(VersionKeeperTest, RisesWithoutAnyClientAfterTheLeaderWasBusy) {
  cluster_.elect(1);
  start_as(1, kNewer);
  start_as(2, kNewer);
  cluster_.commits = false;
  start_as(3, kNewer);
  cluster_.pass(10s);  // no timer of an earlier request is left
  cluster_[1].has_backpressure = true;
  cluster_.commits = true;
  cluster_.commit();
  cluster_.settle();
  expect_version(kOld);
  cluster_[1].has_backpressure = false;
  cluster_.pass(1s);
  expect_version(kNewer);
}

TEST_F(VersionKeeperTest, RisesWhenTheLastOldMemberIsRemoved) {
  cluster_.elect(1);
  start_as(1, kNewer);
  start_as(2, kNewer);
  expect_version(kOld);
  cluster_[1].own.membership.voters = {NodeId(1), NodeId(2)};
  cluster_[1].service->events().on_configuration_changed(
      {.membership = cluster_[1].own.membership, .id = {LogIndex(9), Term(2)}, .committed = true, .member_urls = {}});
  cluster_.settle();
  expect_version(kNewer);
}

}  // namespace
}  // namespace quorate::etcd
