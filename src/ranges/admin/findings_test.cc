#include "ranges/admin/findings.h"

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/text.h"

namespace quorate::ranges {
namespace {

class RangeFindings : public ::testing::Test {
 protected:
  RangeFindings() {
    for (std::uint64_t id = 1; id <= 4; ++id) {
      nodes.push_back({.id = NodeId(id), .name = "n" + std::to_string(id)});
    }
  }

  RangeView& add_range(const std::vector<std::uint64_t>& voters, std::uint64_t leader) {
    Descriptor& descriptor = descriptors.emplace_back(Descriptor{.id = RangeId(ranges.size() + 1)});
    for (const std::uint64_t voter : voters) {
      descriptor.voters.emplace_back(voter);
    }
    return ranges.emplace_back(RangeView{.descriptor = &descriptor, .leader = NodeId(leader)});
  }
  [[nodiscard]] RangeStatistics statistics() const { return compute_statistics(nodes, ranges, {}); }
  [[nodiscard]] std::vector<health::Finding> findings() const {
    return diagnose_ranges(statistics(), {}, KeySpaceKind::raw);
  }
  [[nodiscard]] std::string kinds() const { return join(findings(), " ", &health::Finding::kind); }

  std::vector<NodeView> nodes;
  std::deque<Descriptor> descriptors;
  std::vector<RangeView> ranges;
};

TEST_F(RangeFindings, TroubleGrowsWithEachLostNode) {
  add_range({1, 2, 3}, 1);
  add_range({2, 3, 4}, 2);
  EXPECT_EQ(kinds(), "");
  nodes[0].health = NodeView::Health::down;
  EXPECT_EQ(kinds(), "ranges_no_leader");
  ranges[0].leader = NodeId(2);
  EXPECT_EQ(kinds(), "") << "the platform tells of a silent member";
  nodes[0].health = NodeView::Health::dead;
  EXPECT_EQ(kinds(), "ranges_few_replicas node_dead");
  EXPECT_EQ(findings()[1].impact, "its replicas (1) move to other nodes");
  nodes[2].health = NodeView::Health::down;
  EXPECT_EQ(findings()[0].headline, "range 1 has no majority");
  EXPECT_TRUE(findings()[0].advice.contains("`quorate range recover --lost n1,n3`"));
}

TEST_F(RangeFindings, AVoterWithoutDataOrOutsideTheClusterIsReportedAtOnce) {
  const std::vector pending{NodeId(3)};
  add_range({1, 2, 3}, 1).pending = pending;
  nodes.pop_back();
  add_range({1, 2, 9}, 1);
  EXPECT_EQ(GracePeriodFilter(std::chrono::seconds(3)).filter(statistics(), Instant()).under_replicated.size(), 2U);
}

TEST_F(RangeFindings, VotersWithoutDataMakeNoMajority) {
  const std::vector pending{NodeId(2), NodeId(3)};
  add_range({1, 2, 3}, 1).pending = pending;
  EXPECT_EQ(statistics().no_majority.size(), 1U);
  EXPECT_EQ(statistics().under_replicated.size(), 1U);
}

TEST_F(RangeFindings, KeysWithoutARangeAreNamed) {
  add_range({1, 2, 3}, 1);
  add_range({1, 2, 3}, 1);
  descriptors[0].end = descriptors[1].start = "g";
  EXPECT_EQ(kinds(), "");
  descriptors[1].start = "t";
  EXPECT_EQ(kinds(), "ranges_lost_child");
}

TEST_F(RangeFindings, ADrainWithoutRoomSaysSo) {
  add_range({1, 2, 3}, 1);
  add_range({1, 2, 3}, 1).size_bytes = 1U << 30;
  nodes[0].is_draining = nodes[3].is_draining = true;
  EXPECT_EQ(kinds(), "ranges_too_large node_draining node_draining");
  EXPECT_EQ(findings()[1].impact, "its replicas (2) cannot be moved");
  EXPECT_EQ(findings()[2].headline, "node n4 is drained");
}

TEST_F(RangeFindings, ReplicasAreNotApartOnlyIfTheyCouldBe) {
  add_range({1, 2, 3}, 1);
  nodes[0].zone = nodes[1].zone = "a";
  nodes[2].zone = nodes[3].zone = "b";
  EXPECT_EQ(kinds(), "");
  nodes[3].zone = "c";
  EXPECT_EQ(kinds(), "ranges_not_apart");
}

TEST_F(RangeFindings, ABlockerIsNamedOnceItHasLasted) {
  add_range({1, 2, 3}, 1);
  add_range({1, 2, 3}, 1);
  nodes[3].takes_replicas = false;
  ASSERT_EQ(kinds(), "placement_blocked_disk_slow");
  EXPECT_EQ(findings()[0].headline, "placement cannot balance the replica counts: the disk is slow on n4");
  GracePeriodFilter filter(std::chrono::seconds(3));
  EXPECT_TRUE(filter.filter(statistics(), Instant()).blocked.empty());
  EXPECT_EQ(filter.filter(statistics(), Instant() + std::chrono::seconds(3)).blocked.size(), 2U);
}

TEST_F(RangeFindings, TheDeadNodesOfAZoneAreOneFinding) {
  for (NodeView* node : {&nodes[2], &nodes[3]}) {
    node->zone = "b";
    node->health = NodeView::Health::dead;
  }
  ASSERT_EQ(kinds(), "node_dead");
  EXPECT_TRUE(findings()[0].headline.starts_with("2 nodes in zone b "));
}

TEST_F(RangeFindings, ShortTroubleOfOneRangeAfterAnotherIsNone) {
  using std::chrono::seconds;
  GracePeriodFilter trouble(seconds(3));
  const auto persistent = [&](int second) {
    return trouble.filter(statistics(), Instant() + seconds(second)).no_leader;
  };
  add_range({1, 2, 3}, 0);
  EXPECT_TRUE(persistent(1).empty());
  ranges[0].leader = NodeId(1);
  add_range({1, 2, 3}, 0);
  EXPECT_TRUE(persistent(4).empty());
  EXPECT_TRUE(trouble.is_waiting());
  EXPECT_EQ(persistent(7), std::vector<RangeId>{RangeId(2)});
  EXPECT_FALSE(trouble.is_waiting());
}

TEST(TransactionFindings, OnlyASafePointThatIsLongOverdueIsReported) {
  constexpr std::uint64_t kHourMs = 3'600'000;
  TransactionsReport report{.now = mvcc::timestamp_at(100 * kHourMs),
                            .gc_blocker = GcBlocker::service_safe_point,
                            .overdue_ms = kHourMs,
                            .safe_point = mvcc::timestamp_at(70 * kHourMs),
                            .retention_ms = kHourMs};
  const auto kinds = [&report] {
    return join(diagnose_transactions(*decode_transactions_report(encode_call(report))), " ", &health::Finding::kind);
  };
  EXPECT_EQ(kinds(), "") << "a backup may take a while";
  ++report.overdue_ms;
  EXPECT_EQ(kinds(), "safe_point_stands_still");
  report.old_locks = {{.range = RangeId(7), .lock = {.start_ts = mvcc::timestamp_at(99 * kHourMs)}}};
  EXPECT_EQ(kinds(), "safe_point_stands_still old_locks");
  EXPECT_EQ(diagnose_transactions(report).back().headline, "range 7 has a lock that is 60 min old");
}

TEST(TransactionFindings, TimestampsFarAheadOfTheClocksAreReported) {
  EXPECT_TRUE(diagnose_transactions({.lead_ms = 11'000}).empty());
  EXPECT_EQ(diagnose_transactions({.lead_ms = 3 * 3'600'000}).at(0).headline,
            "the timestamps of transactions are 3 h ahead of the nodes' clocks");
}

}  // namespace
}  // namespace quorate::ranges
