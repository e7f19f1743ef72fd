// Forks beside long absences and damaged logs, on real hosts. A member that has forked keeps its data, and one that has
// not forked returns by itself.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"
#include "group/range_groups.h"
#include "group/replica/log_reader.h"
#include "group/replica/replica_impl.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

/// Group 1 holds the cluster together. Group 2 is a range, which keeps 32 runs, and about 50 entries for an absent
/// member. Node 1 leads it.
class ForkTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  using Numbers = std::initializer_list<std::uint64_t>;
  static constexpr std::uint64_t kRange = 2;
  static constexpr int kEntriesBeyondLog = 120;

  explicit ForkTest(std::uint64_t nodes = 3)
      : cluster_({.nodes = nodes,
                  .groups = 2,
                  .factory = GetParam()->cores,
                  .ids_after = kFirstRangeGroup.value() - kRange,
                  .tail_entries = 50,
                  .configure =
                      [this](HostConfig& config) {
                        config.mesh.checks_history = true;
                        config.mesh.instance.start = cluster_.incarnations;
                      },
                  .keeps_unflushed = false}) {}

  void SetUp() override {
    for (std::uint64_t node = 1; node <= cluster_.nodes.size(); ++node) {
      start({node});
    }
    elect(4);
    write("old");
    cluster_.run(3s);
  }

  Replica& replica(std::uint64_t node) { return cluster_.process(node).host->replica(kFirstRangeGroup); }
  Lineage lineage(std::uint64_t node) { return LogReader::of(replica(node)).applied_lineage(); }
  int traced(const std::string& name) { return cluster_.traces.counts[name]; }
  bool is_quarantined(std::uint64_t node) { return cluster_.process(node).host->history().quarantine.has_value(); }
  bool has(std::uint64_t node, const std::string& command) {
    return std::ranges::any_of(cluster_.state_machine(node, kRange).journal,
                               [&](const auto& entry) { return entry.second == command; });
  }

  void start(Numbers nodes) {
    for (const std::uint64_t node : nodes) {
      ASSERT_TRUE(cluster_.start(node).has_value());
      replica(node).set_cluster_version(kNewestVersion);
    }
  }
  void kill(Numbers nodes) {
    std::ranges::for_each(nodes, [this](std::uint64_t node) { cluster_.kill(node); });
  }
  void restart(Numbers nodes) {
    kill(nodes);
    start(nodes);
  }
  /// The node's records stay as they are now.
  void stop_flushing(std::uint64_t node) {
    const Duration usual = std::exchange(cluster_.options.flush_interval, 1h);
    restart({node});
    cluster_.options.flush_interval = usual;
    lead(1);
    cluster_.run(3s);
  }
  void lead(std::uint64_t node) {
    ASSERT_TRUE(cluster_.run_until([&] {
      if (const std::uint64_t leader = cluster_.leader_of(kRange); leader != 0 && leader != node) {
        replica(leader).transfer_leadership(NodeId(node));
        cluster_.run(10ms);
      }
      return cluster_.leader_of(kRange) == node && cluster_.all_led();
    }));
  }
  void elect(int elections) {
    for (; elections > 0 && !HasFailure(); --elections) {
      lead(elections % 2 == 0 ? 2 : 1);
    }
  }
  void write(const std::string& command, int count = 1) {
    for (; count > 0; --count) {
      ASSERT_TRUE(cluster_.propose(kRange, command));
      cluster_.run(5ms);
    }
  }

  /// Returns the function that puts the copy back.
  std::function<void()> copy_disk(std::uint64_t number) {
    HostNode& node = cluster_.nodes[number - 1];
    env::RecordBatch records;
    records.erase_range(Buffer(), Buffer::copy_of("\xFF"));
    for (const auto cursor = node.records.scan("", "\xFF"); cursor->valid(); cursor->next()) {
      records.put(Buffer::copy_of(cursor->key()), Buffer::copy_of(cursor->value()));
    }
    return [&node, disk = node.disk, records] {
      node.disk = disk;
      node.records.apply(records);
      node.records.set_flushed(node.records.applied());
    };
  }
  /// Only node 3 keeps the write "forked". It is down, and has stored no evidence of the others' rollback.
  void fork_from_node_3() {
    const std::function<void()> roll_back_1 = copy_disk(1);
    const std::function<void()> roll_back_2 = copy_disk(2);
    const std::string file = HostConfig().known_incarnations_file;
    const fakes::TestDisk::Content evidence = cluster_.nodes[2].disk.files.at(file);
    write("forked");
    write("later", 3);
    cluster_.run(1s);
    kill({1, 2, 3});
    roll_back_1();
    roll_back_2();
    cluster_.nodes[2].disk.files.at(file) = evidence;
    start({1, 2});
    lead(1);
  }
  /// Flips a bit, `offset` bytes after the place where the log has `payload`.
  void damage(std::uint64_t node, const std::string& payload, std::ptrdiff_t offset = 0) {
    for (auto& [name, content] : cluster_.nodes[node - 1].disk.files) {
      content.durable = content.current();
      content.unsynced.clear();
      if (const std::size_t at = content.durable.find(payload); at != std::string::npos) {
        content.durable.begin()[static_cast<std::ptrdiff_t>(at) + offset] ^= 1;
        return;
      }
    }
    FAIL() << "the log lacks " << payload;
  }

  /// The lineage forgets its middle, the logs come to begin there, and a restart reads the lineage from their base.
  void let_logs_begin_in_gap() {
    elect(150);
    cluster_.run(6s);
    for (const std::uint64_t node : {1U, 2U}) {
      ASSERT_FALSE(lineage(node).covers(LogReader::of(replica(node)).last_discarded()));
    }
    restart({1, 2});
    lead(1);
  }
  /// A repair moves the base of both logs, and a restart reads the lineage from there.
  void damage_applied_entries() {
    write("new", 10);
    write("applied");
    cluster_.run(6s);
    kill({1, 2});
    damage(1, "applied");
    damage(2, "applied");
    start({1, 2});
    lead(1);
    restart({1, 2});
    lead(1);
  }

  void expect_return_of_node_3() {
    start({3});
    EXPECT_TRUE(cluster_.run_until([this] { return cluster_.all_equal(); }));
    EXPECT_FALSE(is_quarantined(3));
    EXPECT_GT(traced("group.snapshot_adopted"), 0);
  }
  void expect_fork_of_node_3() {
    start({3});
    EXPECT_TRUE(cluster_.run_until([this] { return is_quarantined(3); }));
    EXPECT_GT(traced("group.fork_found"), 0);
    EXPECT_EQ(traced("group.snapshot_adopted"), 0);
  }
  /// A repair would drop entries from the log, and then the records.
  bool has_begun_repair(std::uint64_t node) { return dynamic_cast<ReplicaImpl&>(replica(node)).has_recorded_loss(); }

  Cluster cluster_;
};
INSTANTIATE_TEST_SUITE_P(All, ForkTest, protocols::each_ordered(), protocols::name_of_case);

// ---- the sender of a snapshot keeps its lineage -------------------------------------------------------------

TEST_P(ForkTest, AMemberReturnsIfTheLogsBeginInTheGapOfTheLineage) {
  kill({3});
  let_logs_begin_in_gap();
  expect_return_of_node_3();
}

TEST_P(ForkTest, IsFoundIfTheLogsBeginInTheGapOfTheLineage) {
  fork_from_node_3();
  let_logs_begin_in_gap();
  expect_fork_of_node_3();
  EXPECT_TRUE(has(3, "forked"));
}

TEST_P(ForkTest, AMemberReturnsAfterTheOtherLogsWereRepaired) {
  kill({3});
  lead(1);
  damage_applied_entries();
  expect_return_of_node_3();
}

TEST_P(ForkTest, IsFoundAfterTheOtherLogsWereRepaired) {
  fork_from_node_3();
  damage_applied_entries();
  expect_fork_of_node_3();
  EXPECT_TRUE(has(3, "forked"));
}

TEST_P(ForkTest, ASnapshotInPlaceOfPayloadsKeepsTheLineage) {
  stop_flushing(2);
  kill({3});
  lead(1);
  write("unapplied");
  write("new", kEntriesBeyondLog);
  cluster_.run(6s);
  const Lineage before = lineage(1);
  kill({2});
  cluster_.run(3s);
  damage(2, "unapplied");
  start({2});
  lead(1);
  ASSERT_EQ(traced("group.payloads_replaced"), 1);
  restart({2});
  EXPECT_EQ(lineage(2).up_to(before.last()), before);
}

// ---- the forked member is damaged ---------------------------------------------------------------------------

TEST_P(ForkTest, IsFoundIfTheFirstForkedPayloadIsDamaged) {
  stop_flushing(3);
  fork_from_node_3();
  damage(3, "forked");
  expect_fork_of_node_3();
  EXPECT_FALSE(has_begun_repair(3));
}

TEST_P(ForkTest, NoSnapshotReplacesAForkedPayload) {
  stop_flushing(3);
  fork_from_node_3();
  write("new", kEntriesBeyondLog);
  cluster_.run(6s);
  kill({2});  // without a leader, node 1 offers a snapshot in place of the payload
  cluster_.run(3s);
  damage(3, "forked");
  start({3});
  cluster_.run(5s);
  EXPECT_GT(traced("group.fork_found"), 0);
  EXPECT_EQ(traced("group.payloads_replaced"), 0);
}

TEST_P(ForkTest, IsFoundIfAFrameIsLost) {
  fork_from_node_3();
  if (!GetParam()->cores.ids_identify_prefix) {
    write("new", 10);  // only if terms rise does a shorter history show the fork
  }
  damage(3, "forked", /*offset=*/-1);
  expect_fork_of_node_3();
  EXPECT_TRUE(cluster_.process(3).host->recovery().lost_frames);
  EXPECT_FALSE(has_begun_repair(3));
}

TEST_P(ForkTest, AMemberReturnsAfterALostFrameAndManyElections) {
  kill({3});
  damage(3, "old", /*offset=*/-1);
  let_logs_begin_in_gap();
  expect_return_of_node_3();
  EXPECT_TRUE(cluster_.process(3).host->recovery().lost_frames);
}

TEST_P(ForkTest, AMemberReturnsAfterADamagedLastWriteAndManyElections) {
  write("last");
  kill({3});
  damage(3, "last");
  let_logs_begin_in_gap();
  expect_return_of_node_3();
  EXPECT_TRUE(cluster_.process(3).host->recovery().uncertain_tail);
}

class ForkOfFiveTest : public ForkTest {
 protected:
  ForkOfFiveTest() : ForkTest(5) {}
};
INSTANTIATE_TEST_SUITE_P(All, ForkOfFiveTest, protocols::each_ordered(), protocols::name_of_case);

/// The lineage keeps the runs of node 5, and forgets those of node 3. So nothing shows that it has not forked.
TEST_P(ForkOfFiveTest, ADamagedLastWriteIsNoReasonToTakeASnapshotWithoutProof) {
  kill({5});
  elect(70);
  write("last");
  kill({3});
  damage(3, "last");
  elect(70);
  cluster_.run(6s);
  start({3, 5});
  ASSERT_TRUE(cluster_.process(3).host->recovery().uncertain_tail);
  EXPECT_TRUE(cluster_.run_until([this] { return is_quarantined(3); }));
  EXPECT_EQ(traced("group.snapshot_lacks_proof"), 1);
}

}  // namespace
}  // namespace quorate::group
