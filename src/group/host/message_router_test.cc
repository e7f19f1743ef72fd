// Quiesced ranges on three complete hosts, while links go down and up, and replicas are added and removed.

#include "group/host/message_router.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "group/cluster_for_test.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

const consensus::Protocol& quiescing_protocol() {
  return **std::ranges::find_if(protocols::all(), [](const auto* one) { return one->cores.ids_identify_prefix; });
}

struct IgnoredRemoval {
  void on_removed(std::uint64_t) {}
};

class RouterTest : public testing::Test {
 protected:
  void start(std::uint64_t groups) {
    cluster_.options.groups = groups;
    for (std::uint64_t node = 1; node <= 3; ++node) {
      ASSERT_TRUE(cluster_.start(node).has_value());
    }
    cluster_.run(3s);
    ASSERT_TRUE(all_quiesced());
  }
  [[nodiscard]] consensus::CoreStatus status(std::uint64_t node, std::uint64_t group) {
    return cluster_.process(node).host->status(cluster_.id_of(group));
  }
  /// True if every replica of a live node is quiesced, and follows the group's leader.
  [[nodiscard]] bool all_quiesced() {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      for (std::uint64_t group = 1; cluster_.nodes[node - 1].process && group <= cluster_.options.groups; ++group) {
        const consensus::CoreStatus one = status(node, group);
        if (!one.is_quiesced || one.leader.is_none() || one.leader != NodeId(cluster_.leader_of(group))) {
          return false;
        }
      }
    }
    return true;
  }
  [[nodiscard]] int count(const std::string& trace_point) { return cluster_.traces.counts[trace_point]; }
  [[nodiscard]] int count_of_core(const std::string& trace_point) {
    return count(std::string(quiescing_protocol().name()) + "." + trace_point);
  }
  void add(std::uint64_t node, std::uint64_t group, bool campaigns) {
    cluster_.options.core.campaigns_at_once = campaigns;
    ASSERT_TRUE(cluster_.add_group(node, group).has_value());
  }

  Cluster cluster_{{.factory = quiescing_protocol().cores,
                    .ids_after = kFirstRangeGroup.value(),
                    .core = {.commit_notice_delay = 2ms, .may_quiesce = true}}};
};

TEST_F(RouterTest, a_dead_node_costs_one_election_for_each_of_its_groups_and_its_return_none) {
  const std::uint64_t groups = LinkEvents::kMaxSliceGroups + 50;
  start(groups);
  int led = 0;
  for (std::uint64_t group = 1; group <= groups; ++group) {
    led += cluster_.leader_of(group) == 3 ? 1 : 0;
  }
  for (std::uint64_t node = 1; node <= 2; ++node) {
    cluster_.nodes[node - 1].disk_delay = 30ms;
  }
  cluster_.traces.counts.clear();
  cluster_.kill(3);
  cluster_.run(900ms);
  EXPECT_TRUE(all_quiesced());
  EXPECT_EQ(count("group.link_event_in_slices"), 2);
  EXPECT_EQ(count_of_core("campaign_started"), led);

  cluster_.traces.counts.clear();
  ASSERT_TRUE(cluster_.start(3).has_value());
  cluster_.run(3s);
  EXPECT_TRUE(all_quiesced());
  EXPECT_TRUE(cluster_.all_equal());
  EXPECT_EQ(count_of_core("follower_wakes"), 0) << "no follower was asked for a vote";
}

TEST_F(RouterTest, a_group_gets_its_pending_link_event_before_a_message) {
  const std::uint64_t groups = LinkEvents::kMaxSliceGroups + 1;
  start(groups);
  const std::uint64_t leader = cluster_.leader_of(groups);
  const std::uint64_t follower = leader % 3 + 1;
  cluster_.kill(follower);
  cluster_.run(500ms);
  cluster_.options.groups = 0;  // so the restarted node sends at once, for its only group
  ASSERT_TRUE(cluster_.start(follower).has_value());
  add(follower, groups, false);
  Replica& replica = cluster_.process(follower).host->replica(cluster_.id_of(groups));
  ASSERT_TRUE(cluster_.run_until([&] { return replica.linked_since(NodeId(leader)).has_value(); }));
  EXPECT_TRUE(replica.status().leader.is_none()) << "the leader's slice is not due yet";
  ASSERT_TRUE(replica.send_service_message(NodeId(leader), Buffer::copy_of("x")));
  cluster_.run(2ms);
  EXPECT_EQ(replica.status().leader, NodeId(leader));
}

TEST_F(RouterTest, followers_replace_a_quiesced_leader_that_is_removed_from_its_node) {
  start(1);
  const std::uint64_t leader = cluster_.leader_of(1);
  IgnoredRemoval ignored;
  const auto removed = Callback<>::to<&IgnoredRemoval::on_removed>(&ignored);
  ASSERT_TRUE(cluster_.process(leader).host->remove_group(cluster_.id_of(1), removed).has_value());
  cluster_.run(5s);
  const NodeId next = status(leader % 3 + 1, 1).leader;
  EXPECT_TRUE(!next.is_none() && next != NodeId(leader));
}

TEST_F(RouterTest, a_replica_gets_the_messages_of_the_last_moment_before_its_start) {
  start(1);
  add(1, 2, true);
  cluster_.run(50ms);
  add(2, 2, false);
  cluster_.run(5ms);
  EXPECT_EQ(status(1, 2).role, consensus::Role::leader);
  EXPECT_EQ(count("group.early_message_delivered"), 1);
}

TEST(EarlyMessagesTest, are_limited_in_age_and_number_and_end_with_their_link) {
  EarlyMessages early;
  const Instant begin;
  const GroupId group(7);
  early.keep(begin, NodeId(1), group, "old");
  early.keep(begin + 50ms, NodeId(2), group, "of an earlier link");
  early.keep(begin + 50ms, NodeId(1), group, "kept");
  early.drop_from(NodeId(2));
  const std::vector<EarlyMessages::Message> taken = early.take(begin + 101ms, group);
  ASSERT_EQ(taken.size(), 1U);
  EXPECT_EQ(taken[0].bytes.view(), "kept");
  EXPECT_TRUE(early.take(begin + 101ms, group).empty());
  for (std::size_t i = 0; i < EarlyMessages::kMaxMessages + 10; ++i) {
    early.keep(begin + 1s, NodeId(1), group, "x");
  }
  EXPECT_EQ(early.take(begin + 1s, group).size(), EarlyMessages::kMaxMessages);
}

}  // namespace
}  // namespace quorate::group
