// Leadership transfers during a snapshot, on three complete hosts in virtual time.

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

class LeaderMoverTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  /// Makes the leader send a snapshot that takes about this long.
  void begin_snapshot(std::chrono::seconds time) {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      start(node, /*priority=*/1);
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    leader_ = cluster_.leader_of(1);
    const std::uint64_t behind = leader_ % 3 + 1;
    other_ = behind % 3 + 1;
    cluster_.kill(behind);
    for (; time > 0s; time -= 1s) {
      ASSERT_TRUE(cluster_.propose(1, std::string(1000, 'x')));
    }
    cluster_.run(3s);
    start(behind, /*priority=*/1);
  }
  void start(std::uint64_t node, std::uint32_t priority) {
    cluster_.options.configure = [priority](HostConfig& config) {
      config.mesh.gossips = true;
      config.leader_priority = priority;
    };
    ASSERT_TRUE(cluster_.start(node).has_value());
  }
  void prefer_other_after(Duration time) {
    cluster_.run(time);
    cluster_.kill(other_);
    start(other_, /*priority=*/2);
    cluster_.run(15s);
  }

  Cluster cluster_{{.groups = 1, .factory = GetParam()->cores, .tail_entries = 10, .snapshot_bytes_per_second = 1000}};
  std::uint64_t leader_ = 0;
  std::uint64_t other_ = 0;
};
INSTANTIATE_TEST_SUITE_P(All, LeaderMoverTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(LeaderMoverTest, ALongSnapshotEndsBeforeTheLeaderMoves) {
  begin_snapshot(60s);
  prefer_other_after(35s);
  EXPECT_EQ(cluster_.leader_of(1), leader_);
  cluster_.run(30s);
  EXPECT_EQ(cluster_.leader_of(1), other_);
  EXPECT_EQ(cluster_.traces.counts["group.snapshot_begun"], 1);
}

TEST_P(LeaderMoverTest, ASnapshotThatHasJustBegunDelaysNoMove) {
  begin_snapshot(60s);
  prefer_other_after(5s);
  EXPECT_EQ(cluster_.leader_of(1), other_);
}

TEST_P(LeaderMoverTest, TheWaitForASnapshotIsLimited) {
  begin_snapshot(400s);
  prefer_other_after(35s);
  cluster_.run(300s);
  EXPECT_EQ(cluster_.leader_of(1), other_);
  EXPECT_EQ(cluster_.traces.counts["group.snapshot_adopted"], 0);
}

}  // namespace
}  // namespace quorate::group
