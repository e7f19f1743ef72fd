// Groups that start and stop while their nodes run: under load, with crashes in between, and again with the same id.

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

class GroupLifecycleTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  void start_all(Cluster& cluster) {
    for (std::uint64_t node = 1; node <= cluster.nodes.size(); ++node) {
      ASSERT_TRUE(cluster.start(node).has_value());
    }
    ASSERT_TRUE(cluster.run_until([&] { return cluster.all_led(); }));
  }
  static void load(Cluster& cluster, std::uint64_t group, int count, const std::string& name) {
    for (int i = 0; i < count; ++i) {
      (void)cluster.propose(group, name + " " + std::to_string(i));
      if (i % 8 == 7) {
        cluster.run(1ms);
      }
    }
  }
  Status remove(Cluster& cluster, std::uint64_t node, std::uint64_t group) {
    return cluster.process(node).host->remove_group(GroupId(group),
                                                    Callback<>::to<&GroupLifecycleTest::on_removed>(this, node));
  }
  void on_removed(std::uint64_t node) { removed_.push_back(node); }
  static std::size_t records_of(Cluster& cluster, std::uint64_t node, std::uint64_t group) {
    std::size_t count = 0;
    const auto cursor = cluster.process(node).records->scan(RecordSpace::first_of(GroupId(group)).view(),
                                                            RecordSpace::after_all(GroupId(group)).view());
    for (; cursor->valid(); cursor->next()) {
      ++count;
    }
    return count;
  }
  static std::vector<std::string> commands_in(const JournalStateMachine& state_machine) {
    std::vector<std::string> commands;
    for (const auto& [index, command] : state_machine.journal) {
      commands.push_back(command);
    }
    return commands;
  }

  std::vector<std::uint64_t> removed_;  ///< nodes, in the order of their callbacks
};
INSTANTIATE_TEST_SUITE_P(All, GroupLifecycleTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(GroupLifecycleTest, AGroupStartsWhileTheNodesServeAnother) {
  Cluster cluster({.groups = 1, .factory = GetParam()->cores});
  start_all(cluster);
  for (std::uint64_t node = 1; node <= 3; ++node) {
    load(cluster, 1, 50, "meanwhile");
    ASSERT_TRUE(cluster.add_group(node, 2).has_value());
    EXPECT_EQ(cluster.add_group(node, 2).error().code, ErrorCode::already_exists);
  }
  cluster.options.groups = 2;
  ASSERT_TRUE(cluster.run_until([&] { return cluster.all_led(); }));
  load(cluster, 2, 50, "new");
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.state_machine(1, 2).journal.size() == 50 && cluster.all_equal(); }));
  cluster.kill(1);
  ASSERT_TRUE(cluster.start(1).has_value());
  EXPECT_TRUE(cluster.run_until([&] { return cluster.all_equal(); })) << "it is there after a restart, like any other";
}

TEST_P(GroupLifecycleTest, AGroupIsRemovedUnderLoadAndLeavesNothing) {
  Cluster cluster({.groups = 2, .factory = GetParam()->cores});
  start_all(cluster);
  load(cluster, 2, 300, "old");
  cluster.run(1s);  // the engine has records of it
  ASSERT_GT(records_of(cluster, 1, 2), 0U);
  const std::uint64_t leader = cluster.leader_of(2);
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(cluster.propose(2, "too late"));
  }
  cluster.process(leader).host->replica(GroupId(2)).read(RequestId(77'777));
  for (std::uint64_t node = 1; node <= 3; ++node) {
    ASSERT_TRUE(remove(cluster, node, 2).has_value());
    EXPECT_EQ(remove(cluster, node, 2).error().code, ErrorCode::busy);
    EXPECT_EQ(cluster.add_group(node, 3).has_value(), true) << "others can come meanwhile";
  }
  EXPECT_TRUE(removed_.empty());
  load(cluster, 1, 200, "other group");
  ASSERT_TRUE(cluster.run_until([&] { return removed_.size() == 3; }));
  EXPECT_GE(cluster.process(leader).services[1]->dropped, 21) << "each request has ended";
  cluster.options.groups = 1;
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.state_machine(1, 1).journal.size() == 200 && cluster.all_equal(); }));
  for (std::uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(records_of(cluster, node, 2), 0U);
    EXPECT_EQ(remove(cluster, node, 2).error().code, ErrorCode::not_found);
    cluster.process(node).state_machines[1].reset();  // nothing refers to them any more
    cluster.process(node).services[1].reset();
  }
  cluster.run(2s);
  cluster.kill(1);
  ASSERT_TRUE(cluster.start(1).has_value());
  EXPECT_EQ(cluster.process(1).host->absent_groups(), std::vector{GroupId(3)});
  EXPECT_EQ(std::ranges::count(cluster.process(1).host->recovery().groups, GroupId(2), &wal::RecoveredGroup::group), 0);
}

TEST_P(GroupLifecycleTest, TheSameIdBeginsANewGroup) {
  Cluster cluster({.groups = 2, .factory = GetParam()->cores});
  start_all(cluster);
  load(cluster, 2, 100, "old");
  for (std::uint64_t node = 1; node <= 3; ++node) {
    ASSERT_TRUE(remove(cluster, node, 2).has_value());
    EXPECT_EQ(cluster.add_group(node, 2).error().code, ErrorCode::busy);
  }
  ASSERT_TRUE(cluster.run_until([&] { return removed_.size() == 3; }));
  cluster.run(100ms);  // the last messages of the old group have arrived
  for (std::uint64_t node = 1; node <= 3; ++node) {
    ASSERT_TRUE(cluster.add_group(node, 2).has_value());
    EXPECT_EQ(cluster.state_machine(node, 2).applied(), LogIndex());
  }
  ASSERT_TRUE(cluster.run_until([&] { return cluster.all_led(); }));
  ASSERT_TRUE(cluster.propose(2, "new"));
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.state_machine(1, 2).journal.size() == 1 && cluster.all_equal(); }));
  cluster.run(1s);
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster.kill(node);
  }
  for (std::uint64_t node = 1; node <= 3; ++node) {
    ASSERT_TRUE(cluster.start(node).has_value());
  }
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.state_machine(3, 2).journal.size() == 1 && cluster.all_equal(); }));
  EXPECT_EQ(commands_in(cluster.state_machine(3, 2)), std::vector<std::string>{"new"});
}

/// The power fails at every moment of a removal. The next start finds the group intact, or finishes the removal.
TEST_P(GroupLifecycleTest, ACrashLeavesAGroupWholeOrRemoved) {
  int whole = 0;
  int gone = 0;
  for (int moment = 0; moment < 160 && !HasFailure(); ++moment) {
    SCOPED_TRACE(moment);
    Cluster cluster({.nodes = 1, .groups = 2, .factory = GetParam()->cores});
    start_all(cluster);
    load(cluster, 2, 40, "old");
    cluster.run(moment % 2 == 0 ? 1s : 20ms);  // with and without records in the engine
    const std::vector<std::string> old = commands_in(cluster.state_machine(1, 2));
    ASSERT_EQ(old.size(), 40U);
    cluster.nodes[0].disk_delay = 5ms;
    cluster.process(1).records->behaviour.flush_delay = 20ms;
    ASSERT_TRUE(remove(cluster, 1, 2).has_value());
    cluster.run(std::chrono::milliseconds(moment / 4));
    cluster.incarnations +=
        static_cast<std::uint64_t>(moment);  // decides how much the engine keeps of what it has not flushed
    cluster.kill(1);
    cluster.nodes[0].disk.lose_power([](const fakes::TestDisk::Write&) { return fakes::TestDisk::Ranges(); });
    cluster.nodes[0].disk_delay = {};

    cluster.options.groups = moment % 4 == 3 ? 2 : 1;  // the configuration may still have the group
    ASSERT_TRUE(cluster.start(1).has_value());
    const bool is_whole = std::ranges::any_of(cluster.process(1).host->recovery().groups, [](const auto& group) {
      return group.group == GroupId(2) && !group.is_removed;
    });
    (is_whole ? whole : gone) += 1;
    if (cluster.options.groups == 1) {
      EXPECT_EQ(cluster.process(1).host->absent_groups().size(), is_whole ? 1U : 0U);
      if (moment % 3 != 0) {
        cluster.run(std::chrono::milliseconds(moment % 5 * 100));  // the start may finish the removal first
      }
      if (const Status added = cluster.add_group(1, 2); !added.has_value()) {
        ASSERT_EQ(added.error().code, ErrorCode::busy);
        cluster.run(100ms);
        ASSERT_TRUE(cluster.add_group(1, 2).has_value());
      }
    }
    cluster.options.groups = 2;
    ASSERT_TRUE(cluster.run_until([&] { return cluster.all_led(); }));
    ASSERT_TRUE(cluster.propose(2, "new"));
    std::vector<std::string> expected = is_whole ? old : std::vector<std::string>();
    expected.emplace_back("new");
    ASSERT_TRUE(cluster.run_until([&] { return cluster.state_machine(1, 2).journal.size() >= expected.size(); }));
    EXPECT_EQ(commands_in(cluster.state_machine(1, 2)), expected);
    cluster.run(moment % 4 == 0 ? 1s : 1ms);
    cluster.kill(1);
    ASSERT_TRUE(cluster.start(1).has_value());
    ASSERT_TRUE(cluster.run_until([&] { return cluster.state_machine(1, 2).journal.size() >= expected.size(); }));
    EXPECT_EQ(commands_in(cluster.state_machine(1, 2)), expected) << "nothing of the removed group comes back";
  }
  EXPECT_GT(whole, 10);
  EXPECT_GT(gone, 50);
}

TEST_P(GroupLifecycleTest, AnAbsentGroupIsReportedAndCanComeBackOrGo) {
  Cluster cluster({.nodes = 1, .groups = 3, .factory = GetParam()->cores});
  start_all(cluster);
  load(cluster, 2, 40, "two");
  load(cluster, 3, 40, "three");
  cluster.run(500ms);
  cluster.kill(1);
  cluster.options.groups = 1;
  ASSERT_TRUE(cluster.start(1).has_value()) << "no reason not to start";
  Host& host = *cluster.process(1).host;
  EXPECT_EQ(host.absent_groups(), (std::vector{GroupId(2), GroupId(3)}));
  ASSERT_TRUE(cluster.add_group(1, 2).has_value());
  ASSERT_TRUE(cluster.run_until([&] { return cluster.state_machine(1, 2).journal.size() == 40; }));
  EXPECT_EQ(host.absent_groups(), std::vector{GroupId(3)});
  ASSERT_TRUE(remove(cluster, 1, 3).has_value());
  ASSERT_TRUE(cluster.run_until([&] { return removed_.size() == 1; }));
  EXPECT_TRUE(host.absent_groups().empty());
  EXPECT_EQ(records_of(cluster, 1, 3), 0U);
}

/// The log's end may have been lost, and an absent group cannot ask the others. So each start reports it again.
TEST_P(GroupLifecycleTest, AnAbsentGroupKeepsAnUncertainEndOpen) {
  Cluster cluster({.nodes = 1, .groups = 2, .factory = GetParam()->cores});
  start_all(cluster);
  load(cluster, 2, 10, "old");
  cluster.run(50ms);
  cluster.kill(1);
  for (auto& [name, content] : cluster.nodes[0].disk.files) {
    if (const std::size_t at = content.durable.rfind("old 9"); at != std::string::npos) {
      content.durable[at] ^= 1;
    }
  }
  cluster.options.groups = 1;
  ASSERT_TRUE(cluster.start(1).has_value());
  ASSERT_TRUE(cluster.process(1).host->recovery().uncertain_tail);
  cluster.run(2s);
  cluster.kill(1);
  ASSERT_TRUE(cluster.start(1).has_value());
  EXPECT_TRUE(cluster.process(1).host->recovery().uncertain_tail);
  ASSERT_TRUE(remove(cluster, 1, 2).has_value());
  cluster.run(2s);
  cluster.kill(1);
  ASSERT_TRUE(cluster.start(1).has_value());
  EXPECT_FALSE(cluster.process(1).host->recovery().uncertain_tail) << "nobody is left who could have lost something";
}

}  // namespace
}  // namespace quorate::group
