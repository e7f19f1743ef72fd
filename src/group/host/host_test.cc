#include "group/host/host.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace consensus;  // NOLINT(google-build-using-namespace)
using namespace std::chrono_literals;

/// The arguments of the core factory, one element per core.
struct Made {
  CoreConfig config;
  PersistedState state;
  FakeCore::Script script;
};
std::deque<Made>& made() {
  static std::deque<Made> list;
  return list;
}
std::unique_ptr<Core> make_scripted(const CoreConfig& config, PersistedState state) {
  made().push_back({config, std::move(state), {}});
  return std::make_unique<FakeCore>(made().back().script);
}

/// Two nodes with two groups each. The test chooses the effects of their cores.
class HostTest : public testing::Test {
 protected:
  HostTest() { made().clear(); }
  ~HostTest() override { made().clear(); }

  void start_both() {
    ASSERT_TRUE(cluster_.start(1).has_value());
    ASSERT_TRUE(cluster_.start(2).has_value());
    cluster_.run(50ms);
  }
  /// Gives an input to the core of `group` on `node`, the `core`-th one created, which then emits the effects.
  void effects(std::uint64_t node, std::size_t core, std::uint64_t group,
               const std::function<void(FakeCore::Script&)>& script) {
    script(made()[core].script);
    cluster_.process(node).host->replica(GroupId(group)).read(RequestId(1000));
    cluster_.run(1ms);
  }
  [[nodiscard]] Events reported(std::size_t core) { return std::exchange(made()[core].script.reported, {}); }

  Cluster cluster_{{.nodes = 2, .groups = 2, .factory = {"scripted", &make_scripted}}};
};

TEST_F(HostTest, LinkEventsReachEveryReplicaInOrder) {
  start_both();
  EXPECT_EQ(reported(0), (Events{"up 2"}));
  EXPECT_EQ(reported(1), (Events{"up 2"}));
  EXPECT_EQ(reported(2), (Events{"up 1"}));
  cluster_.kill(2);
  cluster_.run(20ms);
  EXPECT_EQ(reported(0), (Events{"down 2"}));
  EXPECT_EQ(reported(1), (Events{"down 2"}));
  EXPECT_EQ(cluster_.process(1).services[0]->peers_lost, 1);
}

TEST_F(HostTest, MessagesReachTheSameGroupWithTheirEntries) {
  start_both();
  (void)reported(2);
  (void)reported(3);
  effects(1, 1, 2, [](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "b")});
    core.emit(Send{NodeId(2), Buffer::copy_of("append"), Attach{LogIndex(1), LogIndex(2), Term(1)}, WriteSeq()});
  });
  cluster_.run(5ms);
  EXPECT_TRUE(reported(2).empty()) << "group 1 of node 2";
  EXPECT_EQ(reported(3), (Events{"receive append +2"}));
  EXPECT_TRUE(cluster_.process(1).host->replica(GroupId(2)).send_service_message(NodeId(2), Buffer::copy_of("hello")));
  cluster_.run(5ms);
  EXPECT_EQ(cluster_.process(2).services[1]->messages, (Events{"hello"}));
  EXPECT_TRUE(cluster_.process(2).services[0]->messages.empty());
}

TEST_F(HostTest, AMessageLeavesBeforeTheOwnDiskWriteBegins) {
  start_both();
  Cluster::Process& process = cluster_.process(1);
  made()[0].script.persist({put(1, 1, "a")});
  made()[0].script.emit(
      Send{NodeId(2), Buffer::copy_of("append"), Attach{LogIndex(1), LogIndex(1), Term(1)}, WriteSeq()});
  (void)reported(2);
  cluster_.network.on_send = [&process] { EXPECT_FALSE(process.files.has_work()) << "the disk came first"; };
  process.host->replica(GroupId(1)).read(RequestId(1000));
  process.loop.end_iteration();
  cluster_.network.on_send = nullptr;
  EXPECT_TRUE(process.files.has_work()) << "both at the end of the same loop iteration";
  cluster_.run(1ms);
  EXPECT_EQ(reported(2), (Events{"receive append +1"}));
}

TEST_F(HostTest, ANewIncarnationBeginsWithTheContentOfLogAndMachine) {
  start_both();
  effects(1, 0, 1, [](FakeCore::Script& core) {
    core.persist({SetState{Buffer::copy_of("term 3")}, put(1, 1, "a"), put(2, 3, "b"), put(3, 3, "c")});
    core.emit(Commit{LogIndex(2)});
  });
  cluster_.run(1s);
  cluster_.kill(1);
  ASSERT_TRUE(cluster_.start(1).has_value());
  const Made& first = made()[4];
  EXPECT_EQ(first.state.state.view(), "term 3");
  ASSERT_EQ(first.state.log.size(), 3U);
  EXPECT_EQ(first.state.log[2].id, (EntryId{LogIndex(3), Term(3)}));
  EXPECT_EQ(first.state.applied, LogIndex(2));
  EXPECT_EQ(first.config.incarnation, Incarnation(2));
  EXPECT_EQ(cluster_.state_machine(1, 1).applied(), LogIndex(2));
  EXPECT_EQ(cluster_.state_machine(1, 1).journal.size(), 2U);
  EXPECT_TRUE(made()[5].state.log.empty()) << "the other group had nothing";
}

TEST_F(HostTest, ADiscardedLogBeginsAfterTheEnginesLastEntry) {
  start_both();
  made()[0].script.status.min_match = LogIndex(2);
  made()[0].script.on_input = [](const Input& input, FakeCore::Script& core) {
    if (const auto* taken = std::get_if<SnapshotTaken>(&input)) {
      core.persist({DiscardBelow{taken->id, taken->membership}});
    }
  };
  effects(1, 0, 1, [](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 3, "b"), put(3, 3, "c")});
    core.emit(Commit{LogIndex(3)});
  });
  cluster_.run(1s);
  cluster_.kill(1);
  ASSERT_TRUE(cluster_.start(1).has_value());
  const PersistedState& state = made()[4].state;
  EXPECT_EQ(state.discarded, (EntryId{LogIndex(2), Term(3)}));
  EXPECT_EQ(state.membership.voters, (std::vector<NodeId>{NodeId(1), NodeId(2)}));
  ASSERT_EQ(state.log.size(), 1U);
  EXPECT_EQ(state.applied, LogIndex(3));
}

TEST_F(HostTest, AnEngineThatLostItsRecordsIsRefused) {
  start_both();
  made()[0].script.status.min_match = LogIndex(2);
  made()[0].script.on_input = [](const Input& input, FakeCore::Script& core) {
    if (const auto* taken = std::get_if<SnapshotTaken>(&input)) {
      core.persist({DiscardBelow{taken->id, taken->membership}});
    }
  };
  effects(1, 0, 1, [](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 3, "b")});
    core.emit(Commit{LogIndex(2)});
  });
  cluster_.run(1s);
  cluster_.kill(1);
  env::RecordBatch batch;
  batch.erase_range(Buffer::copy_of(std::string(1, '\0')), Buffer::copy_of("\xFF"));
  cluster_.nodes[0].records.apply(batch);
  const Status started = cluster_.start(1);
  ASSERT_FALSE(started.has_value());
  EXPECT_EQ(started.error().code, ErrorCode::corrupt);
  EXPECT_NE(started.error().text.find("the log begins after index 2"), std::string::npos) << started.error().text;
}

TEST_F(HostTest, ARemovedMemberKeepsItsLinkUntilEveryGroupHasCommittedTheRemoval) {
  start_both();
  const Membership rest{.voters = {NodeId(1)}};
  const auto remove = [&](std::uint64_t group, bool committed) {
    effects(1, group - 1, group, [&](FakeCore::Script& core) {
      core.status.membership = rest;
      core.status.is_changing_members = !committed;
      core.emit(ConfigurationChanged{.membership = rest, .id = {LogIndex(1), Term(1)}, .committed = committed});
    });
    cluster_.run(30s);
  };
  remove(2, false);
  remove(1, true);
  EXPECT_EQ(cluster_.process(1).host->links().size(), 1U) << "group 2 may need its vote";
  remove(2, true);
  EXPECT_TRUE(cluster_.process(1).host->links().empty());
}

// C-04: the first failure stops the log. G-13: this stops every group of the node at once.
TEST_F(HostTest, AFailedLogStopsEveryReplica) {
  start_both();
  Cluster::Process& process = cluster_.process(1);
  process.files.fail_next_write = true;
  effects(1, 0, 1, [](FakeCore::Script& core) {
    const WriteSeq write_seq = core.persist({put(1, 1, "a")});
    core.emit(Send{NodeId(2), Buffer::copy_of("ack"), std::nullopt, write_seq});
  });
  EXPECT_NE(process.stopped.find("the write-ahead log failed"), std::string::npos) << process.stopped;
  (void)reported(0);
  (void)reported(1);
  (void)reported(2);
  EXPECT_FALSE(process.host->replica(GroupId(2)).propose(RequestId(1), Buffer::copy_of("x"), {}));
  cluster_.run(500ms);
  EXPECT_TRUE(reported(0).empty());
  EXPECT_TRUE(reported(1).empty());
  EXPECT_EQ(reported(2), Events{}) << "the acknowledgement never left";
}

TEST_F(HostTest, AFailedEngineStopsEveryReplica) {
  start_both();
  Cluster::Process& process = cluster_.process(1);
  process.records->behaviour.fail_flushes_per_million = 1'000'000;
  effects(1, 0, 1, [](FakeCore::Script& core) {
    core.persist({put(1, 1, "a")});
    core.emit(Commit{LogIndex(1)});
  });
  cluster_.run(500ms);
  EXPECT_NE(process.stopped.find("the record store failed"), std::string::npos) << process.stopped;
}

TEST_F(HostTest, CommittedEntriesWaitForASaturatedEngine) {
  start_both();
  Cluster::Process& process = cluster_.process(1);
  process.records->behaviour.is_saturated = true;
  effects(1, 0, 1, [](FakeCore::Script& core) {
    core.persist({put(1, 1, "a")});
    core.emit(Commit{LogIndex(1)});
  });
  cluster_.run(100ms);
  EXPECT_EQ(process.host->replica(GroupId(1)).applied(), LogIndex());
  process.records->behaviour.is_saturated = false;
  cluster_.run(100ms);
  EXPECT_EQ(process.host->replica(GroupId(1)).applied(), LogIndex(1));
}

TEST_F(HostTest, AppliedEntriesAreNotWrittenToASaturatedEngine) {
  start_both();
  Cluster::Process& process = cluster_.process(1);
  effects(1, 0, 1, [](FakeCore::Script& core) {
    core.persist({put(1, 1, "a")});
    core.emit(Commit{LogIndex(1)});
  });
  ASSERT_TRUE(cluster_.run_until([&] { return process.host->replica(GroupId(1)).applied() == LogIndex(1); }, 1s));
  const std::uint64_t before_bytes = process.records->size_bytes();
  process.records->behaviour.is_saturated = true;
  cluster_.run(50ms);
  EXPECT_EQ(process.records->size_bytes(), before_bytes);
  process.records->behaviour.is_saturated = false;
  cluster_.run(50ms);
  EXPECT_GT(process.records->size_bytes(), before_bytes);
}

TEST_F(HostTest, SmallWritesContinueDuringALongCompaction) {
  start_both();
  Replica& replica = cluster_.process(1).host->replica(GroupId(1));
  cluster_.process(1).records->behaviour.stalled = true;
  cluster_.process(1).records->behaviour.accepts_small_writes = true;
  EXPECT_FALSE(replica.propose(RequestId(1), Buffer::copy_of(std::string(5000, 'x')), {}));
  EXPECT_TRUE(replica.propose(RequestId(2), Buffer::copy_of("x"), {}));
}

TEST_F(HostTest, AStalledEngineRefusesProposals) {
  start_both();
  Replica& replica = cluster_.process(1).host->replica(GroupId(1));
  cluster_.process(1).records->behaviour.stalled = true;
  EXPECT_FALSE(replica.propose(RequestId(1), Buffer::copy_of("x"), {}));
  cluster_.process(1).records->behaviour.stalled = false;
  EXPECT_TRUE(replica.propose(RequestId(2), Buffer::copy_of("x"), {}));
}

}  // namespace
}  // namespace quorate::group
