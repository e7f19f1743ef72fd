// Three nodes in one process with three groups each, for each protocol. The hosts are complete; disks, network and
// engines are in memory.

#include <algorithm>
#include <optional>
#include <random>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"
#include "group/conditions/condition_monitor.h"
#include "group/replica/log_reader.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

/// After this long, a link has dropped the messages that it kept for its peer.
constexpr Duration kLongOutage = (peer::kSilenceLimitsUntilClose + 2) * 1s;

class ClusterTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  void start_all() {
    for (std::uint64_t i = 1; i <= cluster_.nodes.size(); ++i) {
      const Status started = cluster_.start(i);
      ASSERT_TRUE(started.has_value()) << started.error().text;
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); })) << history();
  }
  /// The events so far, for failure messages.
  [[nodiscard]] std::string history() const {
    std::string text;
    for (const auto& [name, count] : cluster_.traces.counts) {
      text += name + " " + std::to_string(count) + "\n";
    }
    return text;
  }
  /// Proposes `count` commands to each group, in batches, and waits until the leader's state machine has them.
  void propose(int count, const std::string& name) {
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      for (int i = 0; i < count; ++i) {
        const std::string command = name + std::to_string(group) + "/" + std::to_string(i);
        if (cluster_.propose(group, command)) {
          expected_[group].push_back(command);
        }
        if (i % 50 == 49) {
          cluster_.run(1ms);
        }
      }
    }
  }
  /// The leader of group 1 changes its membership to `target`. Waits until every member of it knows that this is
  /// committed.
  void change_membership(const consensus::Membership& target) {
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led() && all_applied(); })) << history();
    const RequestId request_id(++changes_ + 1'000'000);
    cluster_.process(cluster_.leader_of(1)).host->replica(GroupId(1)).reconfigure(request_id, target, {});
    ASSERT_TRUE(cluster_.run_until([&] {
      return cluster_.leader_of(1) != 0 && std::ranges::all_of(target.voters, [&](NodeId node) {
               const consensus::ConfigurationChanged& seen = cluster_.process(node.value()).services[0]->last_change;
               return seen.committed && seen.membership == target && target.is_voter(NodeId(cluster_.leader_of(1)));
             });
    })) << history()
        << indexes();
  }
  /// Every live node has all commands that were proposed while there was no fault, in order.
  void expect_all_there() {
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led() && cluster_.all_equal() && all_applied(); }))
        << history();
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      for (std::uint64_t node = 1; node <= cluster_.nodes.size(); ++node) {
        if (cluster_.nodes[node - 1].process == nullptr) {
          continue;
        }
        std::vector<std::string> commands;
        for (const auto& [index, command] : cluster_.state_machine(node, group).journal) {
          commands.push_back(command);
        }
        EXPECT_EQ(commands, expected_[group]) << "node " << node << ", group " << group;
      }
    }
  }
  [[nodiscard]] std::string indexes() {
    std::string text;
    for (std::uint64_t node = 1; node <= cluster_.nodes.size(); ++node) {
      for (std::uint64_t group = 1; cluster_.nodes[node - 1].process != nullptr && group <= cluster_.options.groups;
           ++group) {
        const consensus::CoreStatus status = cluster_.process(node).host->replica(GroupId(group)).status();
        text += "node " + std::to_string(node) + " group " + std::to_string(group) + " role " +
                std::to_string(static_cast<int>(status.role)) + " term " + std::to_string(status.term.value()) +
                " last " + std::to_string(status.last.value()) + " commit " + std::to_string(status.commit.value()) +
                " executed " + std::to_string(cluster_.state_machine(node, group).applied().value()) + " min match " +
                std::to_string(status.min_match.value()) + "\n";
      }
    }
    return text;
  }
  [[nodiscard]] bool all_applied() {
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      const std::uint64_t leader = cluster_.leader_of(group);
      if (leader == 0 || cluster_.state_machine(leader, group).journal.size() < expected_[group].size()) {
        return false;
      }
    }
    return true;
  }
  /// Partitions a follower of group 1 while the others write and discard their logs; then reconnects it.
  std::uint64_t leave_one_behind(int entries = 400) {
    const std::uint64_t victim = follower_of(1);
    cluster_.network.cut.insert(victim);
    EXPECT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    propose(entries, "meanwhile ");
    EXPECT_TRUE(cluster_.run_until([this] { return all_applied(); }));
    cluster_.run(kLongOutage);  // flushes, and discards the logs
    cluster_.network.cut.clear();
    return victim;
  }
  [[nodiscard]] int count(const std::string& trace) { return cluster_.traces.counts[trace]; }
  [[nodiscard]] std::uint64_t follower_of(std::uint64_t group) const { return cluster_.leader_of(group) % 3 + 1; }

  std::uint64_t changes_ = 0;
  Cluster cluster_{{.factory = GetParam()->cores}};
  std::map<std::uint64_t, std::vector<std::string>> expected_;
};
INSTANTIATE_TEST_SUITE_P(All, ClusterTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(ClusterTest, AThousandEntriesReachEveryReplicaOfEveryGroup) {
  start_all();
  propose(1000, "first ");
  expect_all_there();
}

TEST_P(ClusterTest, AKilledNodeComesBackWithEverything) {
  start_all();
  propose(300, "before ");
  expect_all_there();
  const std::uint64_t victim = follower_of(1);
  cluster_.kill(victim);
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  propose(300, "without ");
  ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
  ASSERT_TRUE(cluster_.start(victim).has_value());
  expect_all_there();
}

// M-08: a removed member comes back as a new voter and gets everything. The leader itself can be removed too.
TEST_P(ClusterTest, MembersLeaveAndComeBackWhileTheOthersGoOn) {
  cluster_.options.flush_interval = 1h;  // the log stays complete, so a returning member gets everything from it
  start_all();
  propose(100, "before ");
  expect_all_there();
  for (std::uint64_t iteration = 0; iteration < 2; ++iteration) {
    const std::uint64_t leaver = iteration == 0 ? follower_of(1) : cluster_.leader_of(1);
    consensus::Membership fewer;
    for (std::uint64_t node = 1; node <= 3; ++node) {
      if (node != leaver) {
        fewer.voters.emplace_back(node);
      }
    }
    change_membership(fewer);
    EXPECT_NE(cluster_.leader_of(1), leaver);
    propose(100, iteration == 0 ? "without a follower " : "without the old leader ");
    change_membership({.voters = {NodeId(1), NodeId(2), NodeId(3)}, .outgoing_voters = {}, .learners = {}});
  }
  expect_all_there();
  EXPECT_EQ(cluster_.process(cluster_.leader_of(2)).services[1]->last_change.id, EntryId()) << "the other groups stay";
}

TEST_P(ClusterTest, AFormerMemberOfOneGroupStaysLinkedWhileItVotesInAnother) {
  start_all();
  const consensus::MemberUrls removed{NodeId(3), ""};
  cluster_.process(1).host->learn_member_urls({&removed, 1});
  cluster_.run(50ms);
  EXPECT_TRUE(cluster_.process(1).host->replica(GroupId(2)).linked_since(NodeId(3)).has_value());
}

TEST_P(ClusterTest, ARefusedChangeOfTheMembershipIsReportedOnce) {
  start_all();
  cluster_.process(follower_of(1)).host->replica(GroupId(1)).reconfigure(RequestId(1'000'000), {}, {});
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.process(follower_of(1)).services[0]->refused == 1; }));
}

// G-10, F-P2.
TEST_P(ClusterTest, NodesKilledAtTheSameTimeComeBackWithEverything) {
  start_all();
  propose(300, "before ");
  expect_all_there();
  for (std::uint64_t i = 1; i <= 3; ++i) {
    cluster_.kill(i);
  }
  start_all();
  expect_all_there();
  propose(100, "after ");
  expect_all_there();
}

// G-10.
TEST_P(ClusterTest, AnIdleGroupDoesNotPinTheLog) {
  start_all();
  propose(100, "once ");
  expect_all_there();
  for (int i = 0; i < 80; ++i) {  // only group 1 gets writes
    for (int j = 0; j < 100; ++j) {
      const std::string command = std::string(100, '.') + "more " + std::to_string(i * 100 + j);
      ASSERT_TRUE(cluster_.propose(1, command));
      expected_[1].push_back(command);
    }
    cluster_.run(20ms);
  }
  expect_all_there();
  cluster_.run(3s);
  for (std::uint64_t node = 1; node <= 3; ++node) {
    const wal::LogStats& stats = cluster_.process(node).host->log_stats();
    EXPECT_GT(stats.bytes_written, 12 * cluster_.options.log.segment_bytes);
    // Old records move when a segment ends. The leader reports the members' progress late, by at most 256 indexes.
    EXPECT_LE(stats.live_segments, cluster_.options.log.rewrite_from_segments + 2) << "node " << node;
    EXPECT_GT(stats.recycled_segments, 0U);
  }
}

// G-11: idle groups notice the loss of their leader as soon as busy ones, each independently and only once.
TEST_P(ClusterTest, IdleGroupsNoticeALostLeader) {
  cluster_.options.groups = 20;
  start_all();
  cluster_.run(30s);
  std::map<std::uint64_t, Term> before;
  std::map<std::uint64_t, std::uint64_t> led_by;
  std::map<std::uint64_t, int> groups_of;
  for (std::uint64_t group = 1; group <= 20; ++group) {
    led_by[group] = cluster_.leader_of(group);
    before[group] = cluster_.process(led_by[group]).host->replica(GroupId(group)).status().term;
    ++groups_of[led_by[group]];
  }
  const std::uint64_t lost =
      std::ranges::max_element(groups_of, {}, [](const auto& each) { return each.second; })->first;
  cluster_.network.cut.insert(lost);
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }, 4s)) << indexes();
  cluster_.run(10s);
  for (std::uint64_t group = 1; group <= 20; ++group) {
    const std::uint64_t leader = cluster_.leader_of(group);
    ASSERT_NE(leader, 0U) << "group " << group;
    const Term after = cluster_.process(leader).host->replica(GroupId(group)).status().term;
    if (led_by[group] != lost) {
      EXPECT_EQ(after, before[group]) << "group " << group << " had nothing to notice";
    } else {
      EXPECT_GT(after, before[group]) << "group " << group;
    }
  }
  propose(1, "awake ");
  cluster_.network.cut.clear();
  expect_all_there();
}

TEST_P(ClusterTest, AFollowerThatWasCutOffCatchesUpFromTheDisk) {
  cluster_.options.log.cache_bytes = 2048;
  start_all();
  const std::uint64_t victim = follower_of(1);
  cluster_.network.cut.insert(victim);
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  propose(500, "meanwhile ");
  ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
  cluster_.network.cut.clear();
  expect_all_there();
  EXPECT_GT(cluster_.traces.counts["group.send_fetches"], 0);
}

TEST_P(ClusterTest, AnEngineThatWorksOffABacklogDoesNotHang) {
  cluster_.options.groups = 1;
  cluster_.options.configure = [](HostConfig& config) { config.mesh.gossips = true; };
  start_all();
  Cluster::Process& follower = cluster_.process(follower_of(1));
  env::MemoryStoreBehaviour& engine = follower.records->behaviour;
  engine.stalled = true;
  for (int second = 0; second < 12; ++second) {
    engine.is_saturated = true;
    propose(1, "backlog ");
    cluster_.run(990ms);
    engine.is_saturated = false;
    cluster_.run(10ms);
    ASSERT_FALSE(follower.host->conditions().has_hung_engine()) << second;
  }
  engine.is_saturated = true;
  propose(1, "stuck ");
  EXPECT_TRUE(cluster_.run_until([&] { return follower.host->conditions().has_hung_engine(); }, 12s));
}

TEST_P(ClusterTest, AFollowerWithASlowDiskDropsEntriesInsteadOfFillingItsMemory) {
  cluster_.options.groups = 1;
  cluster_.options.configure = [](HostConfig& config) { config.max_unsynced_bytes = 16U << 10; };
  start_all();
  cluster_.nodes[follower_of(1) - 1].disk_delay = 20ms;
  for (int i = 0; i < 40; ++i) {
    propose(1, std::string(5000, 'x') + std::to_string(i));
    cluster_.run(1ms);
  }
  expect_all_there();
  EXPECT_GT(count("group.data_dropped_for_memory"), 0);
}

/// The log keeps few entries, so a member that was away needs a snapshot.
class SnapshotTest : public ClusterTest {
 protected:
  SnapshotTest() { cluster_.options.tail_entries = 20; }
};
INSTANTIATE_TEST_SUITE_P(All, SnapshotTest, protocols::each_ordered(), protocols::name_of_case);

// N-01, I-55: the other nodes discard their logs although a member is away, and it comes back with a snapshot.
TEST_P(SnapshotTest, AMemberThatWasAwayForLongGetsASnapshot) {
  start_all();
  propose(200, "before ");
  expect_all_there();
  const std::uint64_t victim = leave_one_behind();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    EXPECT_TRUE(node == victim || cluster_.process(node).host->log_stats().live_segments <= 2) << node;
  }
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_installed"), 3) << "one for each group\n" << history();
  EXPECT_EQ(count("group.snapshot_sent"), 3);
  propose(100, "after ");
  expect_all_there();
  ASSERT_FALSE(cluster_.process(victim).services[0]->snapshot_events.empty());
  const SnapshotEvent& last = cluster_.process(victim).services[0]->snapshot_events.back();
  EXPECT_EQ(last.what, SnapshotEvent::What::received);
  EXPECT_GT(last.records, 400U);
}

TEST_P(SnapshotTest, NoSnapshotReplacesASecuredStateBeforeTheEngineHasIt) {
  if (GetParam()->cores.ids_identify_prefix) {
    GTEST_SKIP() << "its followers ask for a snapshot only when their log is durable";
  }
  start_all();
  cluster_.run(1s);
  const std::uint64_t victim = follower_of(1);
  cluster_.nodes[victim - 1].disk_delay = 30s;  // the engine must wait for the log
  propose(1, "split ");
  ASSERT_TRUE(cluster_.run_until([&] { return cluster_.state_machine(victim, 1).journal.size() == 1; }));
  Replica& replica = cluster_.process(victim).host->replica(GroupId(1));
  replica.persist_commit(replica.applied());
  ASSERT_EQ(leave_one_behind(), victim);
  ASSERT_TRUE(cluster_.run_until([&] { return replica.receives_snapshot_since().has_value(); }, 3s));
  cluster_.run(1s);
  EXPECT_EQ(cluster_.state_machine(victim, 1).journal.size(), 1U);
  cluster_.nodes[victim - 1].disk_delay = {};
  expect_all_there();
}

/// After a restart, a sender knows recent membership changes only from its log.
TEST_P(SnapshotTest, BringsTheMembersThatTheSendersLogHas) {
  const consensus::Membership target{.voters = {NodeId(1), NodeId(2)}, .outgoing_voters = {}, .learners = {NodeId(3)}};
  const auto restart_the_others = [this] {
    for (const std::uint64_t node : {1, 2}) {
      cluster_.kill(node);
      ASSERT_TRUE(cluster_.start(node).has_value());
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  };
  start_all();
  cluster_.network.cut.insert(3);
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  propose(400, "meanwhile ");
  ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
  cluster_.run(2s);  // the link counts as lost; flushes, and discards the logs
  cluster_.options.tail_entries = 1000;
  // From now on nothing is discarded: the change stays in the log, after the last entry of node 3.
  restart_the_others();
  change_membership(target);
  cluster_.run(1s);  // flushes: the engine has the change durably
  restart_the_others();
  cluster_.network.cut.clear();
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_installed"), 3);
  EXPECT_EQ(cluster_.process(3).host->replica(GroupId(1)).status().membership, target);
}

TEST_P(SnapshotTest, AShortAbsenceIsRepairedFromTheLog) {
  cluster_.options.tail_entries = 1000;
  start_all();
  (void)leave_one_behind();
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_offered"), 0);
}

/// The tail is short, so only holds keep the log. Group 1 has a large state, and the other groups a small one.
class RetainedLogTest : public ClusterTest {
 protected:
  static constexpr std::uint64_t kReserveBytes = 2U << 20;

  RetainedLogTest() {
    cluster_.options.log_retention = 1h;
    cluster_.options.configure = [](HostConfig& config) {
      config.log_tail_bytes = 1000;
      config.disk_reserve_bytes = kReserveBytes;
      config.mesh.gossips = true;
    };
    cluster_.before_start = [this](std::uint64_t node) { cluster_.state_machine(node, 1).claimed_bytes = 1U << 30; };
  }
  Host& host() { return *cluster_.process(1).host; }
  LogReader& log() { return LogReader::of(host().replica(GroupId(1))); }
  void start_with_backup() {
    start_all();
    log().hold_log({.backup = "paused", .archived = LogIndex(1)});
  }
  void write_and_flush(int entries, std::size_t bytes = 1) {
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    propose(entries, std::string(bytes, 'v'));
    ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
    cluster_.run(2s);
  }
  void restart(std::uint64_t node) {
    cluster_.kill(node);
    ASSERT_TRUE(cluster_.start(node).has_value());
  }
};
INSTANTIATE_TEST_SUITE_P(All, RetainedLogTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(RetainedLogTest, AFollowerGetsWhateverIsCheaperEvenAfterRestarts) {
  start_all();
  cluster_.kill(3);
  write_and_flush(200);
  restart(1);
  restart(2);
  write_and_flush(200);
  ASSERT_TRUE(cluster_.start(3).has_value());
  expect_all_there();
  EXPECT_TRUE(cluster_.process(3).services[0]->snapshot_events.empty());
  EXPECT_FALSE(cluster_.process(3).services[1]->snapshot_events.empty());
}

TEST_P(RetainedLogTest, AHoldSurvivesARestartButNotItsAge) {
  cluster_.options.log_retention = 10s;
  start_with_backup();
  write_and_flush(200);
  restart(1);
  write_and_flush(200);
  EXPECT_LE(log().last_discarded(), LogIndex(1));
  cluster_.run(10s);
  EXPECT_GT(log().last_discarded(), LogIndex(350));
}

TEST_P(RetainedLogTest, TheEntriesInMemoryAreBounded) {
  cluster_.options.catch_up_entries = 600;
  start_with_backup();
  cluster_.kill(3);
  for (int round = 0; round < 10; ++round) {
    write_and_flush(100);
    EXPECT_LT(host().log_stats().live_records, 600U);
  }
}

TEST_P(RetainedLogTest, IsReleasedBeforeAWriteIsRefused) {
  start_with_backup();
  for (int round = 0; round < 5; ++round) {
    write_and_flush(100, 1000);
  }
  const auto log_bytes = [this] { return host().log_stats().live_segments * cluster_.options.log.segment_bytes; };
  const std::uint64_t available_bytes = log_bytes() + kReserveBytes / 5 * 3;  // another program has taken the rest
  for (int step = 0; step < 100; ++step) {
    cluster_.process(1).files.reported_space = {available_bytes - log_bytes(), 4 * kReserveBytes};
    cluster_.run(100ms);
    ASSERT_FALSE(host().conditions().is_below_reserve()) << "step " << step << ", " << log_bytes() << " bytes";
  }
}

/// For a while, a follower's disk is too slow for the writes of the others.
class SlowFollowerTest : public SnapshotTest {
 protected:
  void write_faster_than(std::uint64_t slow, Duration time) {
    cluster_.nodes[slow - 1].disk_delay = 200ms;
    for (; time > Duration{}; time -= 1ms) {
      propose(1, "fast " + std::to_string(time.count()) + " ");
      cluster_.run(1ms);
    }
    const Replica& leader = cluster_.process(cluster_.leader_of(1)).host->replica(GroupId(1));
    for (const consensus::MemberProgress& member : leader.progress()) {
      EXPECT_TRUE(member.node != NodeId(slow) || member.settled.value() + 50 < leader.applied().value())
          << "it is behind by more than the tail\n"
          << indexes();
    }
    cluster_.nodes[slow - 1].disk_delay = {};
  }
};
INSTANTIATE_TEST_SUITE_P(All, SlowFollowerTest, protocols::each_ordered(), protocols::name_of_case);

// The log keeps what the follower still needs, however short the tail is.
TEST_P(SlowFollowerTest, CatchesUpFromTheLog) {
  start_all();
  write_faster_than(follower_of(1), 3s);
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_offered"), 0);
}

// One snapshot is enough, however much is written in the meantime.
TEST_P(SlowFollowerTest, NeedsNoSecondSnapshot) {
  start_all();
  const std::uint64_t slow = leave_one_behind();
  write_faster_than(slow, 3s);
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_installed"), 3) << "one for each group\n" << history();
}

// But the size of the log is limited.
TEST_P(SlowFollowerTest, GetsASnapshotWhenTheLogIsFull) {
  if (!GetParam()->cores.ids_identify_prefix) {
    GTEST_SKIP() << "its followers learn what is decided before their disk has it, so this one is not behind";
  }
  cluster_.options.catch_up_entries = 200;
  // Otherwise the follower would keep up in its memory.
  cluster_.options.configure = [](HostConfig& config) { config.max_unsynced_bytes = 4U << 10; };
  start_all();
  write_faster_than(follower_of(1), 3s);
  expect_all_there();
  EXPECT_GT(count("group.snapshot_installed"), 0);
}

// The new state is durable: the old records are deleted, and the node starts from the new ones.
TEST_P(SnapshotTest, AnInstalledSnapshotSurvivesEveryCrash) {
  start_all();
  const std::uint64_t victim = leave_one_behind();
  expect_all_there();
  for (int i = 0; i < 3; ++i) {
    cluster_.kill(victim);
    ASSERT_TRUE(cluster_.start(victim).has_value());
    expect_all_there();
  }
  for (std::uint64_t group = 1; group <= 3; ++group) {
    const auto old =
        cluster_.nodes[victim - 1].records.scan(RecordSpace{GroupId(group), Generation(1)}.first().view(),
                                                RecordSpace{GroupId(group), Generation(1)}.end_key().view());
    EXPECT_FALSE(old->valid()) << "records of the generation before";
  }
}

// N-01, N-05: the receiver is killed at any moment of the transfer. It comes back with its complete old state, and gets
// all of the new one later.
TEST_P(SnapshotTest, TheReceiverMayDieAtAnyMoment) {
  cluster_.options.snapshot_bytes_per_second = 400'000;  // slow enough for a kill in the middle
  start_all();
  std::uint64_t victim = leave_one_behind();
  int installed_before = 0;
  for (int i = 0; i < 60; ++i) {
    SCOPED_TRACE("killed " + std::to_string(i));
    if (count("group.snapshot_installed") >= installed_before + 3) {
      installed_before = count("group.snapshot_installed");
      expect_all_there();
      victim = leave_one_behind(60);
    }
    const int begun = count("group.snapshot_begun");
    cluster_.run_until([&] { return count("group.snapshot_begun") > begun; }, 200ms);
    cluster_.run(Duration(1ms) * (i * 7 % 90));
    cluster_.kill(victim);
    const Status started = cluster_.start(victim);
    ASSERT_TRUE(started.has_value()) << started.error().text;
  }
  expect_all_there();
  EXPECT_GT(count("group.snapshot_begun"), 20) << history();
}

TEST_P(SnapshotTest, TheSenderMayDieAtAnyMoment) {
  cluster_.options.snapshot_bytes_per_second = 100'000;
  start_all();
  for (int i = 0; i < 12; ++i) {
    SCOPED_TRACE("killed " + std::to_string(i));
    (void)leave_one_behind(60);
    cluster_.run_until([&] { return count("group.snapshot_begun") > 0; });
    cluster_.run(Duration(1ms) * (i * 11 % 70));
    const std::uint64_t leader = cluster_.leader_of(1);
    if (leader != 0) {
      cluster_.kill(leader);
      cluster_.run(Duration(100ms) * (i % 4));
      ASSERT_TRUE(cluster_.start(leader).has_value());
    }
    expect_all_there();
    cluster_.traces.counts["group.snapshot_begun"] = 0;
  }
}

// N-06: the link breaks while chunks are on their way. The transfer continues where it was.
TEST_P(SnapshotTest, ABrokenLinkDoesNotBeginAgain) {
  cluster_.options.snapshots.chunk_bytes = 200;
  start_all();
  const std::uint64_t victim = leave_one_behind();
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_begun") >= 3; }));
  cluster_.network.cut.insert(victim);
  cluster_.run(20ms);
  cluster_.network.cut.clear();
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_begun"), 3) << history();
}

// The member then still needs the entries after its snapshot, which are more than the tail.
TEST_P(SnapshotTest, AnOutageAfterASlowTransferCostsNoSecondOne) {
  cluster_.options.groups = 1;
  cluster_.options.snapshot_bytes_per_second = 2'000;
  start_all();
  const std::uint64_t victim = leave_one_behind();
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_sent") == 1; })) << history();
  cluster_.network.cut.insert(victim);
  propose(200, "after ");
  cluster_.run(3s);
  cluster_.network.cut.clear();
  expect_all_there();
  EXPECT_EQ(count("group.snapshot_begun"), 1) << history();
}

// The sender gives up on a receiver that is silent for too long, and the log no longer waits for it.
TEST_P(SnapshotTest, TheSenderGivesUpOnASilentReceiver) {
  cluster_.options.snapshot_bytes_per_second = 100'000;
  start_all();
  const std::uint64_t victim = leave_one_behind();
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_begun") > 0; }));
  cluster_.network.cut.insert(victim);
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_given_up") > 0; }, 15s)) << history();
  propose(300, "alone ");
  ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
  cluster_.network.cut.clear();
  expect_all_there();
}

TEST_P(SnapshotTest, IsCompressedOnlyIfTheReceiverAllowsIt) {
  start_all();
  const struct {
    bool receiver_has_compressor;
    bool is_compressed;
  } rows[] = {{false, false}, {true, true}};
  for (const auto& row : rows) {
    cluster_.kill(3);
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    propose(400, std::string(50, 'x'));
    cluster_.run(2s);
    cluster_.options.has_compressor = row.receiver_has_compressor;
    ASSERT_TRUE(cluster_.start(3));
    expect_all_there();
    cluster_.run(100ms);
    const std::vector<SnapshotEvent>& events = cluster_.process(3).services[0]->snapshot_events;
    ASSERT_FALSE(events.empty());
    EXPECT_EQ(events.back().what, SnapshotEvent::What::received);
    EXPECT_EQ(events.back().wire_bytes < events.back().bytes, row.is_compressed);
  }
  EXPECT_EQ(count("group.snapshot_refused"), 0);
}

TEST_P(SnapshotTest, OutlastsAStallOfTheReceiversEngineAndContinuesAtOnce) {
  start_all();
  bool& is_stalled = cluster_.process(leave_one_behind()).records->behaviour.stalled;
  is_stalled = true;
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_begun") == 3; }));
  cluster_.run(2 * cluster_.options.snapshots.stall_timeout + 50ms);
  is_stalled = false;
  cluster_.run(cluster_.options.snapshots.repeat_after / 2);
  EXPECT_EQ(count("group.snapshot_installed"), 3) << history();
  EXPECT_EQ(count("group.snapshot_begun"), 3);
}

TEST_P(SnapshotTest, EndsIfTheReceiversEngineHangs) {
  start_all();
  cluster_.process(leave_one_behind()).records->behaviour.stalled = true;
  EXPECT_TRUE(cluster_.run_until([this] { return count("group.snapshot_refused") > 0; }, 20s)) << history();
}

TEST_P(SnapshotTest, IsDroppedAtOnceIfItDoesNotFitAndIsTriedAgainLater) {
  cluster_.options.snapshot_bytes_per_second = 20'000;
  cluster_.options.configure = [](HostConfig& config) {
    config.disk_reserve_bytes = 16'000;
    config.mesh.gossips = true;
  };
  start_all();
  env::DiskSpace& space = cluster_.process(leave_one_behind(2000)).files.reported_space;
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_begun") == 3; }));
  cluster_.run(1s);

  const Duration stall_timeout = cluster_.options.snapshots.stall_timeout;
  space = {.free_bytes = 0, .total_bytes = 1U << 30};
  EXPECT_TRUE(cluster_.run_until([this] { return count("group.snapshot_refused") == 3; }, stall_timeout)) << history();

  space.free_bytes = space.total_bytes;
  cluster_.run(2 * stall_timeout);
  EXPECT_EQ(count("group.snapshot_begun"), 3);
  EXPECT_TRUE(cluster_.run_until([this] { return count("group.snapshot_installed") == 3; }, 60s)) << history();
  expect_all_there();
}

TEST_P(SnapshotTest, MayTakeMoreOfTheReserveIfTheQuorumNeedsItsReceiver) {
  cluster_.options.snapshot_bytes_per_second = 20'000;
  cluster_.options.configure = [](HostConfig& config) {
    config.disk_reserve_bytes = 16'000;
    config.mesh.gossips = true;
  };
  start_all();
  const std::uint64_t receiver = leave_one_behind(2000);
  cluster_.process(receiver).files.reported_space = {.free_bytes = 7'500, .total_bytes = 1U << 30};
  ASSERT_TRUE(cluster_.run_until([this] { return count("group.snapshot_refused") >= 3; }, 60s)) << history();
  EXPECT_EQ(count("group.snapshot_installed"), 0);

  cluster_.kill(receiver % 3 + 1);
  EXPECT_TRUE(cluster_.run_until([this] { return count("group.snapshot_installed") == 3; }, 60s)) << history();
}

TEST_P(SnapshotTest, TheSnapshotIsNoFasterThanAllowed) {
  cluster_.options.snapshot_bytes_per_second = 10'000;
  start_all();
  (void)leave_one_behind(2000);
  expect_all_there();
  Duration longest{};
  std::uint64_t bytes = 0;
  for (std::uint64_t node = 1; node <= 3; ++node) {
    for (const auto& service : cluster_.process(node).services) {
      for (const SnapshotEvent& event : service->snapshot_events) {
        if (event.what == SnapshotEvent::What::sent) {
          longest = std::max(longest, event.took);
          bytes += event.bytes;
        }
      }
    }
  }
  EXPECT_GT(bytes, 50'000U);
  EXPECT_GT(longest, 3s);
}

/// Complete states of a group, as a backup reads them.
class Backups {
 public:
  /// Requests a view from `node`, which is read at the end of the test.
  void send_request(Cluster& cluster, std::uint64_t node) {
    Replica& replica = cluster.process(node).host->replica(GroupId(1));
    requested_.push_back({replica.applied(), std::nullopt});
    replica.pin_records(Callback<PinnedRecords>::to<&Backups::on_pinned>(this, requested_.size() - 1));
  }
  /// Checks that each view is one state, the same through both cursors, with everything that was applied when it was
  /// requested. Returns the number of views.
  std::size_t check(const std::map<std::uint64_t, std::string>& history, std::uint64_t& oldest) {
    std::size_t views = 0;
    for (Submitted& one : requested_) {
      if (!one.records) {
        continue;
      }
      ++views;
      EXPECT_GE(one.records->index, one.applied);
      oldest = std::min(oldest, one.records->index.value());
      for (const auto& walk : {one.records->first, one.records->second}) {
        std::map<std::uint64_t, std::string> journal;
        for (; walk->valid(); walk->next()) {
          std::uint64_t index = 0;
          for (const char byte : walk->key().substr(kSpaceBytes)) {
            index = index << 8 | static_cast<unsigned char>(byte);
          }
          if (index == 0) {
            EXPECT_EQ(codec::Reader(walk->value()).u64(), one.records->index.value());
          } else {
            journal[index] = std::string(walk->value());
          }
        }
        const std::map<std::uint64_t, std::string> expected(history.begin(),
                                                            history.upper_bound(one.records->index.value()));
        EXPECT_EQ(journal, expected) << "at " << one.records->index.value();
      }
    }
    return views;
  }

 private:
  struct Submitted {
    LogIndex applied;
    std::optional<PinnedRecords> records;
  };
  void on_pinned(std::uint64_t number, PinnedRecords records) { requested_[number].records = std::move(records); }
  std::vector<Submitted> requested_;
};

// N-04: backups at any moment of an installation, on both nodes, while the logs are discarded. Each must be one state
// that existed.
TEST_P(SnapshotTest, ABackupDuringAnInstallIsOfOneState) {
  cluster_.options.snapshot_bytes_per_second = 400'000;
  start_all();
  propose(100, "before ");
  expect_all_there();
  const std::uint64_t victim = leave_one_behind(200);
  // So that the new state serves requests for a while before it is durable.
  cluster_.nodes[victim - 1].disk_delay = 10ms;
  Backups backups;
  backups.send_request(cluster_, victim);
  const std::uint64_t before = cluster_.state_machine(victim, 1).applied().value();
  for (int i = 0; count("group.snapshot_installed") < 3 || i % 100 != 0; ++i) {
    ASSERT_LT(i, 5000) << history();
    backups.send_request(cluster_, victim);
    backups.send_request(cluster_, cluster_.leader_of(1));
    if (i % 10 == 0) {
      propose(1, "while " + std::to_string(i) + " ");
    }
    cluster_.run(1ms);
  }
  expect_all_there();
  std::uint64_t oldest = ~0ULL;
  EXPECT_GT(backups.check(cluster_.state_machine(victim, 1).journal, oldest), 100U);
  EXPECT_EQ(oldest, before) << "some are of the state before";
}

/// Five nodes, two of which need snapshots of every group at the same time.
class SnapshotStormTest : public SnapshotTest {
 protected:
  SnapshotStormTest() { cluster_.nodes = std::vector<Cluster::Node>(cluster_.options.nodes = 5); }
};
INSTANTIATE_TEST_SUITE_P(All, SnapshotStormTest, protocols::each_ordered(), protocols::name_of_case);

// N-09: all snapshots together stay below the node's sending rate, and writes do not wait for them.
TEST_P(SnapshotStormTest, ManySnapshotsAtOnceDelayNoWrite) {
  constexpr std::uint64_t kBytesPerSecond = 50'000;
  cluster_.options.snapshot_bytes_per_second = kBytesPerSecond;
  cluster_.options.snapshots.stall_timeout = 10s;
  start_all();
  for (std::uint64_t node = 1, away = 0; away < 2; ++node) {
    const bool leads = node == cluster_.leader_of(1) || node == cluster_.leader_of(2) || node == cluster_.leader_of(3);
    if (!leads || node == 5) {
      cluster_.network.cut.insert(node);
      ++away;
    }
  }
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  propose(1000, "meanwhile " + std::string(200, '.'));
  ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
  cluster_.run(kLongOutage);  // flushes, and discards the logs
  cluster_.network.cut.clear();
  Duration slowest{};
  Duration lasted{};
  const auto step = [&] {
    cluster_.run(1ms);
    lasted += 1ms;
  };
  for (int i = 0; count("group.snapshot_installed") < 6; ++i) {
    ASSERT_LT(lasted, 60s) << history();
    propose(1, "storm " + std::to_string(i) + " ");
    Duration waited{};
    while (!all_applied()) {
      step();
      waited += 1ms;
      ASSERT_LT(waited, 5s) << history();
    }
    slowest = std::max(slowest, waited);
    for (int j = 0; j < 20; ++j) {
      step();
    }
  }
  EXPECT_LE(slowest, 10ms);
  expect_all_there();
  std::map<std::uint64_t, std::uint64_t> sent;
  for (std::uint64_t node = 1; node <= 5; ++node) {
    for (const auto& service : cluster_.process(node).services) {
      for (const SnapshotEvent& event : service->snapshot_events) {
        sent[node] += event.what == SnapshotEvent::What::sent ? event.bytes : 0;
      }
    }
  }
  for (const auto& [node, bytes] : sent) {
    const double seconds = std::chrono::duration<double>(lasted).count();
    EXPECT_LT(static_cast<double>(bytes), kBytesPerSecond * (seconds + 1)) << "node " << node;
  }
}

// A follower that receives a snapshot still serves its old state, and knows the leader.
TEST_P(SnapshotTest, KillsEverywhereLoseNothing) {
  cluster_.options.tail_entries = 3;
  cluster_.options.flush_interval = 20ms;
  std::mt19937_64 random(11);
  start_all();
  for (int round = 0; round < 40; ++round) {
    propose(static_cast<int>(random() % 40), "r" + std::to_string(round) + " ");
    ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
    const std::uint64_t victim = random() % 3 + 1;
    if (random() % 2 == 0) {
      cluster_.network.cut.insert(victim);
      ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    } else {
      cluster_.kill(victim);
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    propose(static_cast<int>(random() % 40), "without " + std::to_string(round) + " ");
    ASSERT_TRUE(cluster_.run_until([this] { return all_applied(); }));
    cluster_.run(Duration(1ms) * static_cast<int>(random() % 100));
    cluster_.network.cut.clear();
    if (cluster_.nodes[victim - 1].process == nullptr) {
      const Status started = cluster_.start(victim);
      ASSERT_TRUE(started.has_value()) << started.error().text;
    }
    cluster_.run(Duration(1ms) * static_cast<int>(random() % 30));
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  }
  expect_all_there();
  EXPECT_GT(count("group.snapshot_installed"), 20) << history();
}

TEST_P(ClusterTest, ReadsAreServedByEveryNodeWithOneRoundPerIteration) {
  start_all();
  propose(10, "x ");
  expect_all_there();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    for (std::uint64_t i = 0; i < 10; ++i) {
      cluster_.process(node).host->replica(GroupId(2)).read(RequestId(10'000 + i));
    }
    EXPECT_TRUE(cluster_.run_until([&] { return cluster_.process(node).services[1]->served == 10; }, 2s)) << node;
  }
}

TEST_P(ClusterTest, OneNodeAloneAcceptsNothingAndServesNoRead) {
  start_all();
  const std::uint64_t alone = cluster_.leader_of(1);
  cluster_.network.cut.insert(alone);
  Replica& replica = cluster_.process(alone).host->replica(GroupId(1));
  const LogIndex before = replica.applied();
  (void)replica.propose(RequestId(99'999), Buffer::copy_of("lost"), {});
  replica.read(RequestId(99'998));
  cluster_.run(5s);
  EXPECT_EQ(replica.applied(), before);
  EXPECT_EQ(cluster_.process(alone).services[0]->served, 0);
  EXPECT_NE(cluster_.leader_of(1), 0U) << "the others go on";
  propose(20, "others ");
  cluster_.network.cut.clear();
  expect_all_there();
}

TEST_P(ClusterTest, KillsDuringWritesLoseNoAppliedEntry) {
  std::mt19937_64 random(7);
  start_all();
  // group -> every entry that some node has applied.
  std::map<std::uint64_t, std::map<std::uint64_t, std::string>> applied;
  for (int round = 0; round < 25; ++round) {
    for (std::uint64_t group = 1; group <= 3; ++group) {
      for (int i = 0; i < 30; ++i) {
        (void)cluster_.propose(group, "r" + std::to_string(round) + "-" + std::to_string(i));
      }
    }
    cluster_.run(Duration(1ms) * static_cast<int>(random() % 4));
    for (std::uint64_t node = 1; node <= 3; ++node) {
      for (std::uint64_t group = 1; group <= 3; ++group) {
        for (const auto& [index, command] : cluster_.state_machine(node, group).journal) {
          const auto [known, added] = applied[group].emplace(index, command);
          ASSERT_EQ(known->second, command) << "group " << group << ", index " << index;
        }
      }
    }
    const std::uint64_t victim = random() % 3 + 1;
    cluster_.kill(victim);
    cluster_.run(Duration(1ms) * static_cast<int>(random() % 300));
    const Status started = cluster_.start(victim);
    ASSERT_TRUE(started.has_value()) << started.error().text;
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  }
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_equal(); })) << indexes() << history();
  for (const auto& [group, entries] : applied) {
    for (const auto& [index, command] : entries) {
      EXPECT_EQ(cluster_.state_machine(1, group).journal[index], command);
    }
  }
}

}  // namespace
}  // namespace quorate::group
