// Groups that are bootstrapped from records, retired and added again, with crashes in between; and the limits that
// ranges share.

#include "group/range_groups.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;
using consensus::Loss;

/// Group 1 holds the cluster together. The tests add the ranges, as a key space would.
class RangeGroupsTest : public testing::Test {
 protected:
  struct Local {
    Local(GroupId group, env::RecordStore& records) : state_machine(group, records) {}
    JournalStateMachine state_machine;
    CountingService service;
  };

  static GroupId id(std::uint64_t range) { return GroupId(kFirstRangeGroup.value() + range); }
  Host& host(std::uint64_t node) { return *cluster_.process(node).host; }
  Replica& replica(std::uint64_t node, std::uint64_t range = 1) { return host(node).replica(id(range)); }
  JournalStateMachine& state_machine(std::uint64_t node, std::uint64_t range = 1) {
    return locals_.at({node, range})->state_machine;
  }
  int traced(const std::string& name) { return cluster_.traces.counts[name]; }

  void start(std::uint64_t node) { ASSERT_TRUE(cluster_.start(node).has_value()); }
  void start_all() {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      start(node);
    }
  }
  void lose_power(std::uint64_t node) {
    cluster_.kill(node);
    cluster_.nodes[node - 1].disk.lose_power([](const fakes::TestDisk::Write&) { return fakes::TestDisk::Ranges(); });
  }

  void add(std::uint64_t node, std::uint64_t range = 1, bool is_new = false) {
    auto local = std::make_unique<Local>(id(range), *cluster_.process(node).records);
    GroupConfig config{
        .group = id(range), .factory = cluster_.options.factory, .is_new = is_new, .may_be_uninitialized = true};
    config.core.self = NodeId(node);
    config.core.may_quiesce = true;
    if (local->state_machine.recover(kFirstGeneration) == LogIndex(1)) {
      config.bootstrap_membership = consensus::Membership{.voters = {NodeId(1), NodeId(2), NodeId(3)}};
    }
    const Status added = host(node).add_group(config, local->state_machine, local->service);
    ASSERT_TRUE(added.has_value()) << added.error().text;
    locals_[{node, range}] = std::move(local);
  }
  /// Writes the records of index 1, as a parent does, and adds the range.
  void bootstrap(std::uint64_t node, std::uint64_t range = 1, bool is_new = false) {
    env::RecordBatch batch;
    static_cast<void>(JournalStateMachine(id(range), *cluster_.process(node).records).collect(LogIndex(1), batch));
    ASSERT_TRUE(cluster_.process(node).records->write(std::move(batch)).has_value());
    add(node, range, is_new);
  }
  void bear_everywhere(std::uint64_t range = 1) {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      bootstrap(node, range);
    }
  }
  void request_retirement(std::uint64_t node, std::uint64_t range = 1) {
    ASSERT_TRUE(host(node).retire_group(id(range), Callback<>::to<&RangeGroupsTest::on_removed>(this)).has_value());
  }
  void retire(std::uint64_t node) {
    const int before = removed_;
    request_retirement(node);
    ASSERT_TRUE(cluster_.run_until([&] { return removed_ > before; }));
  }
  void on_removed(std::uint64_t) { ++removed_; }

  /// 0: none.
  std::uint64_t leader(std::uint64_t range = 1) {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      if (cluster_.nodes[node - 1].process != nullptr && host(node).has_group(id(range)) &&
          replica(node, range).status().role == consensus::Role::leader) {
        return node;
      }
    }
    return 0;
  }
  /// Returns when the leader has applied the command.
  void write(const std::string& command, std::uint64_t range = 1) {
    ASSERT_TRUE(cluster_.run_until([&] { return leader(range) != 0; }));
    const std::uint64_t node = leader(range);
    const std::size_t before = state_machine(node, range).journal.size();
    ASSERT_TRUE(replica(node, range).propose(RequestId(++cluster_.last_request_id), Buffer::copy_of(command), {}));
    ASSERT_TRUE(cluster_.run_until([&] { return state_machine(node, range).journal.size() > before; }));
  }
  [[nodiscard]] bool gets(std::uint64_t node, std::size_t commands, std::uint64_t range = 1) {
    return cluster_.run_until(
        [&] { return state_machine(node, range).journal.size() == commands && host(node).groups_in_repair() == 0; });
  }
  /// A range with one command on all nodes. Returns a follower.
  std::uint64_t begin_range() {
    start_all();
    bear_everywhere();
    write("first");
    const std::uint64_t follower = leader() % 3 + 1;
    EXPECT_TRUE(gets(1, 1) && gets(2, 1) && gets(3, 1));
    return follower;
  }
  void flip_last(std::uint64_t node, const std::string& text) {
    for (auto& [name, content] : cluster_.nodes[node - 1].disk.files) {
      if (const std::size_t at = content.durable.rfind(text); at != std::string::npos) {
        content.durable[at] ^= 1;
      }
    }
  }

  std::map<std::pair<std::uint64_t, std::uint64_t>, std::unique_ptr<Local>> locals_;  ///< by node and range
  Cluster cluster_{
      {.groups = 1, .factory = protocols::ordered().front()->cores, .flush_interval = 60s, .keeps_unflushed = false}};
  int removed_ = 0;
};

TEST_F(RangeGroupsTest, AChildIsBootstrappedAgainWithItsLogAfterAllNodesLostPower) {
  begin_range();
  const Term term = replica(1).status().term;
  for (std::uint64_t node = 1; node <= 3; ++node) {
    lose_power(node);
  }
  start_all();
  EXPECT_EQ(host(1).absent_groups(), std::vector{id(1)}) << "its records were not flushed";
  bear_everywhere();
  EXPECT_EQ(replica(1).status().term, term);
  EXPECT_EQ(replica(1).status().loss, Loss());
  EXPECT_TRUE(gets(1, 1) && gets(2, 1) && gets(3, 1));
}

TEST_F(RangeGroupsTest, AChildWithoutRecordsStartsUninitializedAndRemembersItsEnd) {
  const std::uint64_t node = begin_range();
  const consensus::CoreStatus before = replica(node).status();
  lose_power(node);
  start(node);
  add(node);
  EXPECT_EQ(replica(node).status().loss, (Loss{Loss::Kind::tail, {before.last, before.term}}));
  EXPECT_TRUE(gets(node, 1));
}

TEST_F(RangeGroupsTest, AnUninitializedReplicaKeepsItsTermWhenItIsBootstrapped) {
  start_all();
  bootstrap(1);
  bootstrap(2);
  cluster_.process(3).records->behaviour.stalled = true;  // it accepts no snapshot
  add(3);
  write("first");
  ASSERT_TRUE(cluster_.run_until([&] { return replica(3).receives_snapshot_since().has_value(); }));
  const Term term = replica(3).status().term;
  lose_power(3);
  start(3);
  bootstrap(3);
  EXPECT_EQ(replica(3).status().term, term);
  EXPECT_EQ(replica(3).status().loss, Loss());
  EXPECT_TRUE(gets(3, 1));
  EXPECT_EQ(traced("group.snapshot_installed"), 0);
}

TEST_F(RangeGroupsTest, ASecuredCommitIsAppliedWithoutALeaderAndDelaysTheRemoval) {
  const std::uint64_t node = begin_range();
  replica(node).persist_commit(replica(node).applied());
  write("second");
  for (std::uint64_t each = 1; each <= 3; ++each) {
    lose_power(each);
  }
  start(node);
  bootstrap(node);
  request_retirement(node);
  ASSERT_TRUE(cluster_.run_until([&] { return !host(node).has_group(id(1)); }));
  EXPECT_EQ(state_machine(node).journal.size(), 1U) << "only what is known to be committed";
  EXPECT_EQ(traced("group.removal_waits"), 1);
}

/// The power fails at every moment of a retirement. The replica comes back intact or uninitialized, and never forgets
/// its vote.
TEST_F(RangeGroupsTest, ATombstoneKeepsTermAndEndThroughEveryCrash) {
  cluster_.options.flush_interval = 200ms;
  begin_range();
  int uninitialized = 0;
  for (std::size_t moment = 0; moment < 24 && !HasFailure(); ++moment) {
    SCOPED_TRACE(moment);
    cluster_.run(300ms);
    const std::uint64_t node = leader() % 3 + 1;
    const consensus::CoreStatus before = replica(node).status();
    cluster_.nodes[node - 1].disk_delay = 4ms;
    request_retirement(node);
    cluster_.run(moment * moment / 4 * 1ms);
    lose_power(node);
    cluster_.nodes[node - 1].disk_delay = {};
    cluster_.before_start = [&](std::uint64_t) { moment % 2 == 0 ? add(node) : void(); };
    start(node);
    if (moment % 2 != 0) {
      EXPECT_EQ(host(node).retired_groups().size() + host(node).absent_groups().size(), 1U);
      add(node);
    }
    const consensus::CoreStatus after = replica(node).status();
    EXPECT_EQ(after.term, before.term);
    EXPECT_EQ(std::max(after.last, after.loss.end.index), before.last);
    uninitialized += after.last.is_none() ? 1 : 0;
    write("next");
    ASSERT_TRUE(gets(node, moment + 2));
  }
  EXPECT_GT(uninitialized, 10);
  EXPECT_LT(uninitialized, 24);
}

TEST_F(RangeGroupsTest, AReplicaReturnsAtOnceOrIsBootstrappedBesideItsTombstoneOrIsForgotten) {
  const std::uint64_t node = begin_range();
  const consensus::CoreStatus before = replica(node).status();
  for (const bool is_bootstrapped : {false, true}) {
    retire(node);
    EXPECT_EQ(host(node).retired_groups(), std::vector{id(1)});
    EXPECT_TRUE(host(node).absent_groups().empty());
    is_bootstrapped ? bootstrap(node) : add(node);
    EXPECT_EQ(replica(node).status().term, before.term);
    EXPECT_EQ(replica(node).status().loss, (Loss{Loss::Kind::tail, {before.last, before.term}}));
    EXPECT_TRUE(host(node).retired_groups().empty());
  }
  retire(node);
  ASSERT_TRUE(host(node).remove_group(id(1), {}).has_value());
  cluster_.run(1s);
  lose_power(node);
  start(node);
  EXPECT_EQ(host(node).recovery().groups.size(), 1U);
}

TEST_F(RangeGroupsTest, AnUncertainTailBecomesALossOfPromisesAndSparesNewRanges) {
  const std::uint64_t node = begin_range();
  cluster_.run(1s);  // group 1 has ended its election
  write("the last batch");
  cluster_.run(2ms);
  cluster_.kill(node);
  flip_last(node, "the last batch");
  start(node);
  ASSERT_TRUE(host(node).recovery().uncertain_tail);
  bootstrap(node, 2);
  EXPECT_FALSE(replica(node, 2).status().uncertain_tail);
  cluster_.run(1s);
  EXPECT_EQ(traced("group.tail_settled"), 0) << "range 1 is absent";
  retire(node);
  ASSERT_TRUE(cluster_.run_until([&] { return traced("group.tail_settled") == 1; }));
  add(node);
  EXPECT_FALSE(replica(node).status().uncertain_tail);
  EXPECT_EQ(replica(node).status().loss.kind, Loss::Kind::promises);
}

TEST_F(RangeGroupsTest, ADamagedTombstoneKeepsALossOfPromises) {
  const std::uint64_t node = begin_range();
  retire(node);
  ASSERT_TRUE(cluster_.propose(1, "before the lost frame"));
  cluster_.run(10ms);
  ASSERT_TRUE(cluster_.propose(1, "after it"));
  cluster_.run(500ms);
  cluster_.kill(node);
  for (auto& [name, content] : cluster_.nodes[node - 1].disk.files) {
    if (const std::size_t at = content.durable.find("before the lost frame"); at != std::string::npos) {
      content.durable[at - 2] ^= 1;  // in the frame's description
    }
  }
  start(node);
  ASSERT_TRUE(host(node).recovery().lost_frames);
  bootstrap(node, 2);
  bootstrap(node, 3, /*is_new=*/true);
  EXPECT_EQ(replica(node, 2).status().loss.kind, Loss::Kind::promises);
  EXPECT_EQ(replica(node, 3).status().loss.kind, Loss::Kind::none);
  ASSERT_TRUE(cluster_.run_until([&] { return traced("group.damage_noted") == 1; }));
  cluster_.run(10ms);
  cluster_.kill(node);
  start(node);
  bootstrap(node, 3);
  EXPECT_EQ(replica(node, 3).status().loss.kind, Loss::Kind::none) << "it was born after the damage";
  bootstrap(node, 4);
  EXPECT_EQ(replica(node, 4).status().loss.kind, Loss::Kind::promises) << "it may have existed only in the lost frame";
  add(node);
  EXPECT_EQ(replica(node).status().loss.kind, Loss::Kind::promises);
}

TEST_F(RangeGroupsTest, ManySnapshotsTakeTurnsAndShareFlushes) {
  constexpr std::uint64_t kRanges = 24;
  cluster_.options.snapshots.at_once = 2;
  start_all();
  for (std::uint64_t range = 1; range <= kRanges; ++range) {
    bootstrap(1, range);
    bootstrap(2, range);
  }
  for (std::uint64_t range = 1; range <= kRanges; ++range) {
    write("x", range);
  }
  cluster_.process(3).records->behaviour.stalled = true;
  for (std::uint64_t range = 1; range <= kRanges; ++range) {
    add(3, range);
  }
  cluster_.run(5s);  // longer than a transfer may stall
  EXPECT_GT(traced("group.snapshot_waits_for_sender"), 10);
  EXPECT_LE(traced("group.snapshot_begun") - traced("group.snapshot_refused"), 2);
  EXPECT_EQ(traced("group.snapshot_given_up"), 0);
  cluster_.process(3).records->behaviour.stalled = false;
  for (std::uint64_t range = 1; range <= kRanges; ++range) {
    ASSERT_TRUE(gets(3, 1, range));
  }
  for (std::uint64_t range = 1; range <= kRanges; ++range) {
    request_retirement(3, range);
  }
  ASSERT_TRUE(cluster_.run_until([&] { return removed_ == kRanges; }));
  EXPECT_LE(cluster_.process(3).records->counters.flushes, 6U);
}

TEST_F(RangeGroupsTest, AnIdleRangeKeepsEntriesForAMemberThatIsDownAndIsNotVisited) {
  cluster_.options.flush_interval = 200ms;
  const std::uint64_t node = begin_range();
  cluster_.run(1s);
  cluster_.kill(node);
  cluster_.run(3s);
  const std::uint64_t other = 6 - node - leader();
  for (const std::uint64_t each : {leader(), other}) {
    ASSERT_TRUE(host(each).remove_group(GroupId(1), {}).has_value());  // it would keep the engines busy
  }
  write("missed");
  cluster_.run(3s);
  const int rounds = traced("group.engine_flushed");
  cluster_.run(2s);
  EXPECT_EQ(traced("group.engine_flushed"), rounds);
  EXPECT_EQ(host(other).log_stats().groups_with_entries, 1U);
  start(node);
  add(node);
  EXPECT_TRUE(cluster_.run_until([&] { return host(other).log_stats().groups_with_entries == 0; }));
}

}  // namespace
}  // namespace quorate::group
