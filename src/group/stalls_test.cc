// Paused nodes, slow disks, and a power loss on one of three nodes. All nodes apply the same sequence, and healthy
// nodes are not delayed.

#include <random>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

class StallsTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  void SetUp() override {
    for (std::uint64_t i = 1; i <= cluster_.nodes.size(); ++i) {
      ASSERT_TRUE(cluster_.start(i).has_value());
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  }
  /// Proposes one command to each group and waits until its leader has applied it. Returns the time that this took.
  Duration write_one() {
    std::map<std::uint64_t, std::string> commands;
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      commands[group] = std::to_string(++written_);
      EXPECT_TRUE(cluster_.propose(group, commands[group]));
    }
    Duration took{};
    const auto is_applied = [&](std::uint64_t group) {
      const std::uint64_t leader = cluster_.leader_of(group);
      const auto& journal = cluster_.state_machine(leader == 0 ? 1 : leader, group).journal;
      return !journal.empty() && journal.rbegin()->second == commands[group];
    };
    while (took < 20s && !(is_applied(1) && is_applied(2) && is_applied(3))) {
      cluster_.run(1ms);
      took += 1ms;
    }
    return took;
  }
  [[nodiscard]] std::vector<Term> terms() {
    std::vector<Term> result;
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      Term highest;
      for (std::uint64_t node = 1; node <= 3; ++node) {
        highest = std::max(highest, cluster_.process(node).host->replica(GroupId(group)).status().term);
      }
      result.push_back(highest);
    }
    return result;
  }
  /// Records everything that any node has ever applied, and checks that each index has one command.
  void watch_applied() {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      for (std::uint64_t group = 1; cluster_.nodes[node - 1].process != nullptr && group <= 3; ++group) {
        const auto& journal = cluster_.state_machine(node, group).journal;
        for (auto at = journal.lower_bound(watched_[{node, group}]); at != journal.end(); ++at) {
          const auto [known, added] = applied_[group].emplace(*at);
          ASSERT_EQ(known->second, at->second) << "group " << group << ", index " << at->first;
          watched_[{node, group}] = at->first;
        }
      }
    }
  }
  void run_watched(Duration time) {
    for (Duration passed{}; passed < time && !HasFatalFailure(); passed += 5ms) {
      cluster_.run(5ms);
      watch_applied();
    }
  }

  /// Keeps the loops of these nodes busy for `time`. They are still paused afterwards.
  void keep_busy(const std::vector<std::uint64_t>& nodes, Duration time) {
    for (Duration passed{}; passed < time; passed += 50ms) {
      for (const std::uint64_t node : nodes) {
        cluster_.stand_still(node);
        cluster_.network.send_keepalives(node);
      }
      cluster_.run(50ms);
    }
  }

  Cluster cluster_{{.factory = GetParam()->cores}};
  std::uint64_t written_ = 0;
  std::map<std::uint64_t, std::map<std::uint64_t, std::string>> applied_;
  /// The last index checked, by node and group.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> watched_;
};
INSTANTIATE_TEST_SUITE_P(All, StallsTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(StallsTest, BusyNodesKeepTheirLeadersAndLinks) {
  const std::vector<Term> before = terms();
  for (const std::vector<std::uint64_t>& busy :
       {std::vector<std::uint64_t>{1}, {2}, {3}, {1, 2}, {2, 3}, {1, 3}, {1, 2, 3}}) {
    keep_busy(busy, 5s);
    for (const std::uint64_t node : busy) {
      cluster_.go_on(node);
    }
    cluster_.run(3s);
    write_one();
    EXPECT_EQ(terms(), before) << busy.size() << " nodes from " << busy.front() << " on";
  }
}

TEST_P(StallsTest, ABusyLeaderThatFallsSilentIsReplaced) {
  const std::uint64_t leader = cluster_.leader_of(1);
  const std::vector<Term> before = terms();
  keep_busy({leader}, 2s);
  cluster_.run(3s);
  EXPECT_GT(terms().front(), before.front());
}

// O-06: a paused follower delays no other node, and at most one window of messages is in flight to it.
TEST_P(StallsTest, APausedFollowerDelaysNoOtherNode) {
  const std::uint64_t leader = cluster_.leader_of(1);
  const std::uint64_t still = leader % 3 + 1;
  cluster_.stand_still(still);
  std::uint64_t bytes = 0;
  for (int i = 0; i < 1000; ++i) {
    const std::string command = std::to_string(i) + std::string(20'000, '.');
    ASSERT_TRUE(cluster_.propose(1, command));
    bytes += command.size();
    Duration took{};
    while (cluster_.state_machine(leader, 1).journal.empty() ||
           cluster_.state_machine(leader, 1).journal.rbegin()->second != command) {
      cluster_.run(1ms);
      took += 1ms;
      ASSERT_LT(took, 10ms) << i;
    }
  }
  EXPECT_GT(bytes, 19U << 20);
  EXPECT_LT(cluster_.network.waiting_bytes(still), 4U << 20);
  cluster_.go_on(still);
  EXPECT_TRUE(cluster_.run_until([this] { return cluster_.all_led() && cluster_.all_equal(); }));
}

// O-07.
TEST_P(StallsTest, AMajorityOfSlowDisksMakesWritesSlowAndElectsNobody) {
  ASSERT_LT(write_one(), 20ms);
  const std::uint64_t leader = cluster_.leader_of(1);
  for (const std::uint64_t node : {leader, leader % 3 + 1}) {
    cluster_.nodes[node - 1].disk_delay = 150ms;
  }
  const std::vector<Term> before = terms();
  Duration slowest{};
  for (int i = 0; i < 100; ++i) {
    slowest = std::max(slowest, write_one());
  }
  EXPECT_LT(slowest, 1s);
  EXPECT_GT(slowest, 140ms);
  EXPECT_EQ(terms(), before) << "no leader was elected";
  for (Cluster::Node& node : cluster_.nodes) {
    node.disk_delay = {};
  }
  cluster_.run(1s);
  EXPECT_LT(write_one(), 20ms);
  EXPECT_TRUE(cluster_.run_until([this] { return cluster_.all_equal(); }));
}

// O-07: if every disk is slower than an election timeout, nodes do not keep campaigning, and the cluster recovers when
// its disks do.
TEST_P(StallsTest, DisksSlowerThanAnElectionCauseNoElectionStorm) {
  for (Cluster::Node& node : cluster_.nodes) {
    node.disk_delay = 1500ms;
  }
  std::map<std::uint64_t, int> campaigns;
  std::map<std::pair<std::uint64_t, std::uint64_t>, consensus::Role> roles;
  for (int second = 0; second < 60; ++second) {
    (void)cluster_.propose(static_cast<std::uint64_t>(second) % 3 + 1, std::to_string(++written_));
    for (int i = 0; i < 200; ++i) {
      cluster_.run(5ms);
      for (std::uint64_t node = 1; node <= 3; ++node) {
        for (std::uint64_t group = 1; group <= 3; ++group) {
          const consensus::Role role = cluster_.process(node).services[group - 1]->role;
          const bool is_new = std::exchange(roles[{node, group}], role) != role;
          campaigns[group] += is_new && role == consensus::Role::candidate ? 1 : 0;
        }
      }
    }
  }
  for (const auto& [group, count] : campaigns) {
    EXPECT_LT(count, 60) << "group " << group;
  }
  for (Cluster::Node& node : cluster_.nodes) {
    node.disk_delay = {};
  }
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led() && cluster_.all_equal(); }));
  cluster_.run(1s);
  EXPECT_LT(write_one(), 20ms);
}

/// The nodes also compare their disks by gossip.
class StalledDiskTest : public StallsTest {
 protected:
  void SetUp() override {
    cluster_.options.configure = [](HostConfig& config) {
      config.mesh.gossips = true;
      config.max_unsynced_bytes = 4U << 20;
    };
    cluster_.options.log.segment_bytes = 4U << 20;
    StallsTest::SetUp();
    cluster_.run(3s);
  }
  void stall(std::uint64_t node) { cluster_.nodes[node - 1].disk_delay = 1h; }
  void resume(std::uint64_t node) { cluster_.nodes[node - 1].disk_delay = {}; }
  Replica& replica(std::uint64_t node) { return cluster_.process(node).host->replica(GroupId(1)); }
  /// Proposes a command to group 1 every 10 ms.
  void write_for(Duration time, std::size_t bytes = 10) {
    for (; time > Duration(); time -= 10ms) {
      (void)cluster_.propose(1, std::string(bytes, 'x'));
      cluster_.run(10ms);
    }
  }
  void expect_current(std::uint64_t node) {
    const LogIndex applied = replica(cluster_.leader_of(1)).applied();
    const int served = cluster_.process(node).services[0]->served;
    replica(node).read(RequestId(++cluster_.last_request_id));
    cluster_.run(200ms);
    EXPECT_GE(replica(node).applied(), applied);
    EXPECT_EQ(cluster_.process(node).services[0]->served, served + 1) << "a linearizable read";
  }
};
INSTANTIATE_TEST_SUITE_P(All, StalledDiskTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(StalledDiskTest, AFollowerStaysCurrentForManyWindows) {
  const std::uint64_t follower = cluster_.leader_of(1) % 3 + 1;
  stall(follower);
  write_for(8s);
  expect_current(follower);
  resume(follower);
  EXPECT_TRUE(cluster_.run_until([this] { return cluster_.all_equal(); }));
}

TEST_P(StalledDiskTest, AFollowerBuffersALimitedAmount) {
  const std::uint64_t follower = cluster_.leader_of(1) % 3 + 1;
  const LogIndex before = replica(follower).applied();
  stall(follower);
  write_for(10s, 20'000);
  EXPECT_LT(replica(follower).applied().value(), before.value() + 600);
  resume(follower);
  EXPECT_TRUE(cluster_.run_until([this] { return cluster_.all_equal(); }));
}

TEST_P(StalledDiskTest, ALeaderGivesWayAndFollowsItsSuccessor) {
  const std::uint64_t leader = cluster_.leader_of(1);
  stall(leader);
  write_for(1500ms);
  EXPECT_NE(cluster_.leader_of(1), leader);
  write_for(6s);
  expect_current(leader);
}

TEST_P(StalledDiskTest, AnIdleLeaderGivesWayToo) {
  const std::uint64_t leader = cluster_.leader_of(1);
  stall(leader);
  write_for(10ms);
  cluster_.run(5s);
  EXPECT_NE(cluster_.leader_of(1), leader);
}

TEST_P(StalledDiskTest, AStallOfAllDisksMovesNoLeader) {
  const std::vector<Term> before = terms();
  const std::uint64_t leader = cluster_.leader_of(1);
  const std::uint64_t others[] = {leader % 3 + 1, (leader + 1) % 3 + 1};
  for (Duration time = 1100ms; time <= 8s; time += 530ms) {
    for (const bool keeps_writing : {false, true}) {
      stall(leader);
      write_for(10ms);  // only the leader's write is outstanding
      cluster_.run(keeps_writing ? 40ms : 300ms);
      std::ranges::for_each(others, [this](std::uint64_t node) { stall(node); });
      keeps_writing ? write_for(time - 400ms) : cluster_.run(time - 400ms);
      std::ranges::for_each(others, [this](std::uint64_t node) { resume(node); });
      cluster_.run(90ms);
      resume(leader);
      write_for(200ms);
      cluster_.run(3s);
      ASSERT_EQ(terms(), before) << time.count() << " ns, " << keeps_writing;
    }
  }
  EXPECT_EQ(cluster_.traces.counts["group.disk_slow"], 0);
}

// C-06, F-P3: one node loses power. A pause and a cut link decide which nodes confirm a write and which elect the next
// leader. The leader and the node that loses power confirm it; that node and the third one elect.
TEST_P(StallsTest, OnePowerLossAndPausesDoNotSplitTheCluster) {
  std::mt19937_64 random(5);
  for (int round = 0; round < 60 && !HasFatalFailure(); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    const std::uint64_t leader = cluster_.leader_of(random() % 3 + 1);
    const std::uint64_t dark = (leader + random() % 2) % 3 + 1;
    const std::uint64_t third = 6 - leader - dark;
    const auto propose_some = [&] {
      for (std::uint64_t group = 1; group <= 3; ++group) {
        for (std::uint64_t i = random() % 8; i > 0; --i) {
          (void)cluster_.propose(group, std::to_string(++written_));
        }
      }
    };
    cluster_.network.cut.insert(third);
    cluster_.nodes[dark - 1].disk_delay = Duration(1ms) * (random() % 40);
    propose_some();
    run_watched(Duration(1ms) * (random() % 60));
    cluster_.kill(dark);
    cluster_.nodes[dark - 1].disk.lose_power([&random](const fakes::TestDisk::Write& write) {
      const std::size_t kept = random() % 3 == 0 ? write.bytes.size() : random() % 2 * (random() % write.bytes.size());
      return fakes::TestDisk::Ranges{{0, kept}};
    });
    cluster_.nodes[dark - 1].disk_delay = {};
    cluster_.stand_still(leader);
    cluster_.network.cut.clear();
    const Status started = cluster_.start(dark);
    ASSERT_TRUE(started.has_value()) << started.error().text;
    for (int i = 0; i < 4; ++i) {
      propose_some();
      run_watched(Duration(1ms) * (random() % 1000));
    }
    cluster_.go_on(leader);
    propose_some();
    run_watched(Duration(1ms) * (random() % 300));
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  }
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_equal(); }));
  watch_applied();
  for (const auto& [group, commands] : applied_) {
    EXPECT_EQ(cluster_.state_machine(1, group).journal, commands) << "executed entries are never lost";
    EXPECT_GT(commands.size(), 100U);
  }
}

}  // namespace
}  // namespace quorate::group
