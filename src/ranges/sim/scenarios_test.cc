// Scripted scenarios of a raw key space. scenario_for_test.h describes the cluster with which each begins.

#include <chrono>
#include <iterator>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "group/state_machine/record_space.h"
#include "node/consistency/consistency_check.h"
#include "ranges/sim/scenario_for_test.h"
#include "simulator/sim/faults/logged_payloads.h"

namespace quorate::ranges::simulated {
namespace {

class RangeScenario : public Scenario {
 protected:
  using Scenario::Scenario;

  /// Waits until the server has a replica of the range of `key`.
  bool await_replica(Number number, const std::string& key) {
    return await("a replica", [&] { return replica(number, key) != nullptr; });
  }
  /// True if the server has a replica of the range of `key`, and that replica is not waiting for its first snapshot.
  bool has_data(Number number, const std::string& key) {
    return replica(number, key) != nullptr && !replica(number, key)->state().is_uninitialized();
  }
  /// True if a record of the range of `key` contains `text`, even in a generation that the replica no longer uses.
  bool stores(Number number, const std::string& key, const std::string& text) {
    const GroupId group = group_of(range(key).id);
    env::RecordStore& records = server(number).node().environment().records;
    const auto cursor =
        records.scan(group::RecordSpace::first_of(group).view(), group::RecordSpace::after_all(group).view());
    while (cursor->valid() && !cursor->value().contains(text)) {
      cursor->next();
    }
    return cursor->valid();
  }

  /// Writes an entry that can be applied only after a lookup in the records.
  void swap_in(const std::string& key) { require(key, CompareAndSwap{{bytes(key), bytes("swapped")}}); }
  /// Starts a server whose lookups take many election timeouts. So a range that has an entry of swap_in() lags behind
  /// the range table.
  void start_with_slow_lookups(Number number) {
    server(number).set_engine({.pending_per_million = 1'000'000, .lookup_delay = timeouts(40)});
    start(number);
  }
  /// Crashes the server, and makes an old frame of its log unreadable. That frame may have belonged to any group.
  void crash_and_damage_log(Number number) {
    for (int count = 0; count < 20; ++count) {  // damage at the very end of a log looks like an incomplete write
      run(DrainCommand{NodeId(kAdmin), /*is_draining=*/false}, number);
    }
    crash_before_flush(number);
    sim::Disk& disk = server(number).disk();
    const auto payloads = sim::logged_payloads(disk, range_table_group(KeySpaceKind::raw));
    ASSERT_GT(payloads.size(), 15U);
    const sim::LoggedPayload& payload = std::next(payloads.rbegin(), 15)->second;
    EXPECT_TRUE(disk.flip_bit_at(payload.path, payload.offset - 1));  // the frame's description precedes its payloads
  }
};

class RangeScenarioWithOneReplica : public RangeScenario {
 protected:
  RangeScenarioWithOneReplica() : RangeScenario(key_space(KeySpaceKind::raw, 1)) {}
};

class RangeScenarioWithTwoReplicas : public RangeScenario {
 protected:
  RangeScenarioWithTwoReplicas() : RangeScenario(key_space(KeySpaceKind::raw, 2)) {}
};

/// The records are not flushed periodically. So no log is truncated, and a replica is repaired without a snapshot.
class RangeScenarioWithWholeLogs : public RangeScenario {
 protected:
  static sim::NodeSettings settings() {
    sim::NodeSettings nodes = five_servers();
    nodes.engine_flush_interval = std::chrono::hours(1);
    return nodes;
  }
  RangeScenarioWithWholeLogs() : RangeScenario(key_space(KeySpaceKind::raw), settings()) {}

  /// Loses server 2 and damages the log of server 3, so that the range has no majority. Then sends a RecoverCommand.
  Pending<Status>& recover_from_one_lost_and_one_damaged_voter() {
    put("a", "1");
    crash_and_damage_log(3);
    cluster.lose(server(2));
    wait(5);
    start(3);
    wait(10);
    ranges.note_survivors();
    return send(RecoverCommand{range("a").id, ids({2})}, /*via=*/1);
  }
};

// ---- requests -----------------------------------------------------------------------------------------------

TEST_F(RangeScenario, AWriteWhoseReplicaIsRemovedEndsAsUnknown) {
  put("a", "old");
  cluster.network().block(2, 1);
  cluster.network().block(3, 1);
  const Pending<Reply>& write = send("a", putting("a", "new"));
  await("another leader", [&] { return status(2, "a").term > status(1, "a").term; });
  move("a", {2, 3, 4});
  heal();
  await("the removal", [&] { return replica(1, "a") == nullptr; });
  ASSERT_FALSE(write.result);

  EXPECT_EQ(result_of(write).code, ReplyCode::unknown) << "any other error would let the client repeat the write";
  EXPECT_EQ(get("a"), "new");
}

TEST_F(RangeScenario, AWriteWithAStaleVersionIsRefusedWithoutALogEntry) {
  const Descriptor stale = range("a");
  split("m");
  const LogIndex last = status(1, "a").last;

  EXPECT_EQ(result_of(send_to(1, {stale.id, stale.version, putting("a", "1")})).code, ReplyCode::version_mismatch);
  EXPECT_EQ(status(1, "a").last, last);
}

TEST_F(RangeScenario, AVersionMismatchListsTheRangeAndItsRightNeighbour) {
  split("m");
  const auto listed_for = [&](const std::string& key) {
    return result_of(send_to(leader(key), {range(key).id, range(key).version - 1, Get{{bytes(key)}}})).ranges;
  };
  wait(1);
  EXPECT_EQ(listed_for("a"), (std::vector{range("a"), range("z")}));
  EXPECT_EQ(listed_for("z"), std::vector{range("z")});
}

TEST_F(RangeScenario, AKeyThatIsRewrittenAfterTheExpiryScanSurvives) {
  put("a", "rewritten");
  // The result of a scan that has seen an earlier, expired value.
  require("a", Measured{.expired = {bytes("a")}, .measurements = replica(1, "a")->state().measurements});
  EXPECT_EQ(get("a"), "rewritten");
}

TEST_F(RangeScenario, AComparisonDoesNotWakeAQuiescedRange) {
  const auto is_quiesced = [&] {
    return status(1, "a").is_quiesced && status(2, "a").is_quiesced && status(3, "a").is_quiesced;
  };
  put("a", "value");
  await("quiescence", is_quiesced);
  node::ComparisonReport report;
  server(2).node().consistency()->compare(group_of(range("a").id), node::ConsistencyCheck::kInBackground,
                                          [&](const node::ComparisonReport& latest) { report = latest; });
  await("the result", [&] { return !is_quiesced() || report.outcome != node::ComparisonReport::Outcome::running; });
  EXPECT_TRUE(is_quiesced());
  EXPECT_EQ(report.outcome, node::ComparisonReport::Outcome::equal) << report.detail;
  EXPECT_EQ(report.records, 1U);
  EXPECT_TRUE(report.absent.empty());
}

TEST_F(RangeScenario, AComparisonSlowsDownAfterItsTimeAtFullSpeed) {
  for (int number = 0; number < 30; ++number) {  // two slices
    put("a" + std::to_string(number), std::string(40'000, 'x'));
  }
  wait(1);
  node::Node& coordinator = server(1).node();
  const auto count_pauses = [&](Duration full_speed_time) {
    const Instant began = coordinator.context().clock.now();
    Duration took{};
    node::ComparisonReport report;
    coordinator.consistency()->compare(group_of(range("a").id), full_speed_time, [&](const auto& latest) {
      report = latest;
      took = coordinator.context().clock.now() - began;
    });
    await("the result", [&] { return report.outcome != node::ComparisonReport::Outcome::running; });
    EXPECT_EQ(report.records, 30U) << report.detail;
    return took / coordinator.options().comparison.pause;
  };
  EXPECT_EQ(count_pauses(node::ConsistencyCheck::kAtFullSpeed), 0);
  EXPECT_EQ(count_pauses(Duration(1)), 1);
  EXPECT_EQ(count_pauses(node::ConsistencyCheck::kInBackground), 2);
}

TEST_F(RangeScenario, AQuiescedRangeReplacesACrashedLeaderWithoutARequest) {
  await("quiescence", [&] { return status(2, "a").is_quiesced && status(3, "a").is_quiesced; });
  crash(1);
  EXPECT_NE(leader("a"), 1U);
}

// ---- splits -------------------------------------------------------------------------------------------------

TEST_F(RangeScenario, FollowersReportASplitIfTheLeaderCannotReachTheRangeTable) {
  cut(1, kAdmin);
  split("m", /*via=*/2);
  EXPECT_EQ(key_space_on(kAdmin).range_table().ranges.size(), 2U);
}

TEST_F(RangeScenarioWithTwoReplicas, ASplitNeedsAMajorityOfTheVotersThatTheChildInherits) {
  const LogIndex last = status(1, "a").last;
  hang_disk(2, 5);
  const Pending<Status>& splitting = send(SplitCommand{{"m"}});
  await("the split's entry", [&] { return status(1, "a").last > last; });
  send(moving("a", {1}));
  await("the membership's entry", [&] { return status(1, "a").membership.voters == ids({1}); });

  wait(2);
  EXPECT_EQ(range("a").id, range("z").id) << "only server 1 has the split";
  EXPECT_TRUE(result_of(splitting));
}

// Invariant 3 in local_ranges.h.
TEST_F(RangeScenario, AChildKeepsItsLogWhileItsParentReplaysTheSplit) {
  hold_flushes(3);
  swap_in("a");
  split("m");
  crash(2);
  put("z", "on 1 and 3");
  crash(1);
  crash_before_flush(3);

  start(2);
  start_with_slow_lookups(3);
  ASSERT_TRUE(await_replica(3, "z"));
  EXPECT_TRUE(has_data(3, "z"));
  server(3).set_engine({});
  EXPECT_EQ(get("z"), "on 1 and 3");
}

TEST_F(RangeScenario, AChildKeepsItsLogWhileItsParentReplaysAMergeAndTheSplit) {
  split("m");
  wait(20);
  hold_flushes(3);
  swap_in("a");
  merge("a", "z");
  split("m");
  crash(2);
  put("z", "on 1 and 3");
  crash(1);
  crash_before_flush(3);

  start(2);
  start_with_slow_lookups(3);
  ASSERT_TRUE(await_replica(3, "z"));
  EXPECT_TRUE(has_data(3, "z"));
  server(3).set_engine({});
  EXPECT_EQ(get("z"), "on 1 and 3");
}

TEST_F(RangeScenario, TheLogOfARangeThatHasMovedAwayStaysUntilItsSplitIsReplayed) {
  hold_flushes(3);
  swap_in("a");
  split("m");
  split("t");
  wait(1);
  crash_before_flush(3);
  move("m", {1, 2, 4});

  // Only the log of the middle range can create the last range again.
  start_with_slow_lookups(3);
  ASSERT_TRUE(await_replica(3, "z"));
  EXPECT_TRUE(has_data(3, "z"));
}

// Invariant 6 in local_ranges.h.
TEST_F(RangeScenario, AnUninitializedChildWithoutALeaderYieldsToTheSplit) {
  put("z", "1");
  crash(3);
  split("m");
  move("z", {1, 3, 4});
  crash(1);
  crash(4);

  // Server 3 learns of the child from the range table, and only then gets the split from server 2.
  cut(2, 3);
  start(3);
  ASSERT_TRUE(await_replica(3, "z"));
  ASSERT_FALSE(has_data(3, "z"));
  heal();
  ASSERT_TRUE(await("the child's keys", [&] { return has_data(3, "z"); }));
  EXPECT_EQ(stored_pairs(*replica(3, "z")).size(), 1U);
}

TEST_F(RangeScenario, AnUninitializedChildYieldsToTheSplitAlthoughItsLeftSiblingCameFromASnapshot) {
  put("z", "1");
  crash(3);
  split("t");
  split("m");
  move("m", {2, 3, 5});
  lead("m", 5);
  move("z", {1, 3, 4});
  crash(1);
  crash(4);

  cut(2, 3);
  start(3);
  ASSERT_TRUE(await("the sibling's snapshot", [&] { return has_data(3, "m") && replica(3, "z") != nullptr; }));
  heal();
  ASSERT_TRUE(await("the child's keys", [&] { return has_data(3, "z"); }));
  EXPECT_EQ(stored_pairs(*replica(3, "z")).size(), 1U);
}

TEST_F(RangeScenario, ALateSplitErasesTheOldKeysOfAChildThatCameFromASnapshot) {
  put("z", "outdated");
  wait(3);
  crash(3);
  split("m");
  move("z", {2, 3, 4});
  put("z", "current");
  cut(1, 3);
  start(3);
  await("the child's snapshot", [&] { return has_data(3, "z"); });
  ASSERT_TRUE(stores(3, "a", "outdated"));

  heal();
  await("the split", [&] { return replica(3, "a")->state().descriptor.end == "m"; });
  wait(3);
  EXPECT_FALSE(stores(3, "a", "outdated"));
  EXPECT_FALSE(stores(3, "z", "outdated"));
  EXPECT_TRUE(stores(3, "z", "current"));
}

/// Logs are short, and a snapshot of the keys that begin with "k" takes 100 election timeouts.
class RangeScenarioWithSlowSnapshots : public RangeScenario {
 protected:
  static constexpr std::size_t kLargeKeys = 100;

  static sim::NodeSettings settings() {
    sim::NodeSettings nodes = five_servers();
    nodes.options_seed = 1;  // replicas keep their lineage
    nodes.log_tail_entries = 5;
    nodes.snapshots = {.chunk_bytes = 1000, .repeat_after = std::chrono::milliseconds(50)};
    nodes.snapshot_bytes_per_second = 10'000;
    return nodes;
  }
  RangeScenarioWithSlowSnapshots() : RangeScenario(key_space(KeySpaceKind::raw), settings()) {}

  /// Afterwards, a replica of the range of `key` that is down needs a snapshot.
  void truncate_log(const std::string& key) {
    for (int count = 0; count < 20; ++count) {
      put(key, std::to_string(count));
    }
    wait(6);
  }
  /// Only server 1 creates the child. Server 2 has the split in its log, and crashes before it learns of the commit.
  void split_off_large_child() {
    for (std::size_t count = 0; count < kLargeKeys; ++count) {
      put("k" + std::to_string(count), std::string(1000, 'v'));
    }
    truncate_log("a");
    const RangeId parent = range("k").id;
    send(SplitCommand{{"k", "l"}});
    await("the split", [&] { return range("k").id != parent; });
    ASSERT_EQ(replica(2, "c")->state().descriptor.end, "");
    crash(2);
    wait(3);
  }
  /// Server 3 never has the child's keys: its first state of the parent is from after the split.
  void skip_split_on_server_3() {
    crash(3);
    split("b");
    split_off_large_child();
    start(3);
    await("the parent's snapshot", [&] { return has_data(3, "c"); });
    truncate_log("c");
  }
  void lose_server_1() {
    ASSERT_FALSE(has_data(3, "k"));
    cluster.lose(server(1));
  }
  void expect_all_ranges_to_serve() {
    wait(150);
    for (const char* const key : {"a", "c", "k", "z"}) {
      put(key, "without server 1");
    }
    ASSERT_TRUE(has_data(2, "k"));
    wait(1);
    EXPECT_EQ(stored_pairs(*replica(2, "k")).size(), kLargeKeys + 1);
  }
};

TEST_F(RangeScenarioWithSlowSnapshots, AnOfferedSnapshotCommitsTheSplitInTheLog) {
  skip_split_on_server_3();
  start(2);
  wait(6);
  lose_server_1();
  expect_all_ranges_to_serve();
}

TEST_F(RangeScenarioWithSlowSnapshots, ASenderThatHasSkippedTheSplitProvesItsCommitToo) {
  skip_split_on_server_3();
  lose_server_1();
  crash(3);
  start(3);
  start(2);
  expect_all_ranges_to_serve();
}

TEST_F(RangeScenarioWithSlowSnapshots, ARefusedSnapshotYieldsToOneFromBeforeTheSplit) {
  crash(3);
  split_off_large_child();
  start(3);
  await("the refusal", [&] { return traced("group.snapshot_waits_for_machine") > 0; });
  lose_server_1();
  start(2);
  expect_all_ranges_to_serve();
}

// ---- merges and moves ---------------------------------------------------------------------------------------

TEST_F(RangeScenario, AMergeIsNotAbortedWhileItsSealMayStillCommit) {
  put("z", "1");
  split("m");
  move("z", {2, 3, 4});
  lead("z", 2);
  hang_disk(3, 15);
  hang_disk(4, 15);

  merge("a", "z");
  EXPECT_EQ(traced("sim.merge_given_up"), 0U);
  EXPECT_EQ(get("z"), "1");
}

TEST_F(RangeScenario, AMergeRepeatsAnExportThatHasTimedOut) {
  put("z", "1");
  split("m");
  move("z", {3, 4, 5});
  lead("z", 4);
  const Pending<Status>& merged = send(merging("a", "z"));
  await("the seal", [&] { return replica(4, "z")->state().is_sealed(); });
  cluster.network().blackhole(1, 4);
  wait(10);
  EXPECT_FALSE(merged.result);

  heal();
  EXPECT_TRUE(result_of(merged));
  EXPECT_EQ(get("z"), "1");
}

TEST_F(RangeScenarioWithOneReplica, AStoppingLeaderBeginsNoMerge) {
  split("m");
  key_space_on(1).begin_graceful_stop();
  const LogIndex last = status(1, "a").last;
  send(merging("a", "z"));
  wait(3);
  EXPECT_EQ(status(1, "a").last, last);
}

TEST_F(RangeScenario, AMoveToNoVotersIsInvalid) {
  const Status moved = result_of(send(moving("a", {})));
  ASSERT_FALSE(moved);
  EXPECT_EQ(moved.error().code, ErrorCode::invalid);
}

TEST_F(RangeScenario, ALeadershipTransferWaitsForAMoveOfItsRange) {
  send(moving("a", {1, 2, 4}));
  lead("a", 2);
  EXPECT_EQ(range("a").voters, ids({1, 2, 4}));
}

TEST_F(RangeScenario, ALearnerThatIsFarBehindIsNotPromoted) {
  lead_cluster(2);
  cut(1, 5);  // the move waits for server 5 at first
  const Pending<Status>& moved = send(moving("a", {1, 4, 5}), /*via=*/2);
  await("the first snapshot", [&] { return has_data(4, "a"); });
  wait(1);
  hang_disk(4, 15);
  for (int count = 0; count < 300; ++count) {
    put("a", std::to_string(count));
  }
  heal();
  await("the second snapshot", [&] { return has_data(5, "a"); });
  wait(2);

  EXPECT_EQ(status(1, "a").membership.learners, ids({4, 5}));
  EXPECT_TRUE(result_of(moved));
}

TEST_F(RangeScenario, ANewServerIsNotReadyWhileAVoterOfARangeIsDown) {
  wait(10);
  Pending<service::Response>& added = new_call<service::Response>();
  server(kAdmin).node().member_sync().members().change(
      {.kind = service::MemberChange::Kind::add, .node = NodeId(6), .urls = sim::peer_url_of(6)}, Instant::max(),
      added.callback());
  ASSERT_EQ(result_of(added).outcome, service::Outcome::ok);
  crash(3);
  cluster.start(cluster.add<sim::Daemon>(cluster.next_identity(ids({1, 2, 3, 4, 5, 6}), /*is_initial_member=*/false)));
  wait(15);
  EXPECT_EQ(key_space_on(6).health().not_ready, "it is new and is waiting for the repair of 1 range");

  start(3);
  EXPECT_TRUE(await("readiness", [&] { return key_space_on(6).health().not_ready.empty(); }));
}

TEST_F(RangeScenario, AServerThatReplacesAVoterIsReadyOnlyWhenItVotesInAllGroups) {
  using Kind = service::MemberChange::Kind;
  const auto change = [&](service::MemberChange wanted) {
    Pending<service::Response>& call = new_call<service::Response>();
    server(kAdmin).node().member_sync().members().change(std::move(wanted), Instant::max(), call.callback());
    return result_of(call).outcome;
  };
  wait(10);
  cluster.lose(server(4));  // it has no replica, so there is no range to repair
  wait(3);
  ASSERT_EQ(change({.kind = Kind::remove, .node = NodeId(4)}), service::Outcome::ok);
  ASSERT_EQ(change({.kind = Kind::add_learner, .node = NodeId(6), .urls = sim::peer_url_of(6)}), service::Outcome::ok);
  cluster.start(cluster.add<sim::Daemon>(cluster.next_identity(ids({1, 2, 3, 5, 6}), /*is_initial_member=*/false)));
  await("the new server", [&] { return server(6).is_member(); });
  ASSERT_TRUE(await("readiness", [&] { return key_space_on(6).health().not_ready.empty(); }));

  const cluster::MemberSync& sync = server(6).node().member_sync();
  EXPECT_TRUE(sync.members().status().membership.is_voter(NodeId(6)));
  for (const service::FollowingGroup& group : sync.following()) {
    EXPECT_TRUE(group.status.membership.is_voter(NodeId(6)));
  }
}

class RangeScenarioWithLineage : public RangeScenario {
 protected:
  static sim::NodeSettings settings() {
    sim::NodeSettings nodes = five_servers();
    nodes.options_seed = 1;  // replicas keep their lineage
    return nodes;
  }
  RangeScenarioWithLineage() : RangeScenario(key_space(KeySpaceKind::raw), settings()) {}

  /// Only server 3 keeps a write to "a". The others are rolled back, and go on without it. Server 3 is down.
  /// The cluster's checks end, so await() can no longer fail a test.
  void fork_from_server_3() {
    const std::vector<Number> majority{1, 2, 4, 5};
    wait(10);
    cluster.end_checks(nullptr);  // an acknowledged write will be lost
    std::vector<std::function<void()>> rollbacks;
    for (const Number number : majority) {
      rollbacks.push_back(server(number).snapshot_disk());
    }
    put("a", "lost");
    wait(30);
    crash(3);
    std::ranges::for_each(majority, [this](Number number) { crash(number); });
    std::ranges::for_each(rollbacks, [](const auto& roll_back) { roll_back(); });
    std::ranges::for_each(majority, [this](Number number) { start(number); });
    wait(20);
    lead_cluster(kAdmin);
    put("a", "kept");
  }
  bool is_quarantined(Number number) {
    return server(number).is_member() && server(number).host().history().quarantine.has_value();
  }
};

TEST_F(RangeScenarioWithLineage, AProverKeepsItsReplicaIfTheMajorityHasMovedItsForkedRangeAway) {
  fork_from_server_3();
  move("a", {1, 4, 5});  // of the voters that server 3 knows, only server 1 has a replica, and cannot outvote it
  lead("a", 4);
  wait(10);
  const std::uint64_t erasures = traced("ranges.replica_left");
  start(3);
  wait(60);
  EXPECT_TRUE(is_quarantined(3) || !key_space_on(3).set_aside().empty());
  EXPECT_EQ(traced("ranges.replica_left"), erasures);
}

TEST_F(RangeScenarioWithLineage, AProverKeepsItsReplicaEvenIfItCannotReachTheLeaderOfTheMovedRange) {
  fork_from_server_3();
  move("a", {1, 4, 5});
  lead("a", 1);
  wait(10);
  start(3);
  wait(60);
  EXPECT_TRUE(server(3).host().has_group(group_of(range("a").id)));
}

TEST_F(RangeScenarioWithLineage, TheMajorityMayMoveAForkedRangeWhileTheProverIsStillAVoter) {
  fork_from_server_3();
  cut(2, 3);
  start(3);
  ASSERT_TRUE(cluster.run_until(timeouts(10), [&] { return !server(1).host().history().diverged_peers.empty(); }));
  crash(3);
  lead("a", 2);
  move("a", {2, 3, 4});
  wait(10);
  EXPECT_EQ(status(2, "a").membership.voters, ids({2, 3, 4}));
  EXPECT_FALSE(is_quarantined(1));
}

TEST_F(RangeScenario, AServerIsNeededWhileAnotherVoterOfItsRangeIsDown) {
  wait(3);
  EXPECT_FALSE(key_space_on(kAdmin).needs(NodeId(2)));
  crash(3);
  wait(3);
  EXPECT_TRUE(key_space_on(kAdmin).needs(NodeId(2)));
  EXPECT_FALSE(key_space_on(kAdmin).needs(NodeId(4)));
}

TEST_F(RangeScenario, AParentWithAnUnsavedSplitStaysAndCanBecomeAVoterAgain) {
  hold_flushes(3);
  split("m");
  move("a", {1, 2, 4});
  wait(3);
  EXPECT_TRUE(has_data(3, "a"));

  move("a", {1, 2, 3});
  crash(2);
  put("a", "on 1 and 3");
  EXPECT_EQ(traced("group.snapshot_adopted"), 1U) << "only server 4 has needed one";
}

TEST_F(RangeScenario, AParentThatMovesAwayFirstCreatesTheChildOfASplitThatItHasApplied) {
  put("z", "1");
  split("m");
  wait(3);
  hang_disk(3, 10);  // server 3 applies the split, but writes it out only when its log is durable
  split("t");
  move("m", {1, 2, 4});
  wait(20);

  EXPECT_EQ(replica(3, "m"), nullptr);
  EXPECT_TRUE(has_data(3, "z"));
  EXPECT_EQ(traced("group.snapshot_adopted"), 1U) << "only server 4 has needed one";
}

TEST_F(RangeScenario, ADeposedLeaderWithALongerLogIsRemovedOnceItKnowsOfAnotherLeader) {
  cut(1, 2);
  cut(1, 3);
  for (int count = 0; count < 20; ++count) {
    send("a", putting("a", std::to_string(count)));
  }
  await("another leader", [&] { return status(2, "a").term > status(1, "a").term; });
  move("a", {2, 3, 4});
  wait(3);
  ASSERT_GT(status(1, "a").last, range("a").members_index);

  heal();
  EXPECT_TRUE(await("the removal", [&] { return replica(1, "a") == nullptr; }));
}

TEST_F(RangeScenario, AStaleRangeTableDoesNotRemoveAReplicaThatWasAddedAgain) {
  cut(3, kAdmin);
  move("a", {1, 2, 4});
  wait(1);

  // Server 3 is added again. Without a majority, the range can neither commit nor report that.
  hang_disk(2, 10);
  hang_disk(4, 10);
  const Pending<Status>& returning = send(moving("a", {1, 2, 3}), /*via=*/1);
  await("the new membership", [&] { return status(3, "a").membership.learners == ids({3}); });
  heal();
  await("the old membership",
        [&] { return !key_space_on(3).range_table().find("a")->descriptor.has_member(NodeId(3)); });
  wait(1);
  ASSERT_TRUE(has_data(3, "a"));

  // It becomes a voter, and then a candidate. So it knows no leader, while server 1 still reports that it leads.
  cut(3, kAdmin);
  EXPECT_TRUE(result_of(returning));
  wait(1);
  hang_disk(3, 1);
  server(1).host().replica(group_of(range("a").id)).transfer_leadership(NodeId(3));
  wait(2);
  EXPECT_TRUE(has_data(3, "a"));
}

// ---- unsafe recovery ----------------------------------------------------------------------------------------

TEST_F(RangeScenario, RecoveryLeavesAHealthyRangeAlone) {
  const Descriptor before = range("a");
  run(RecoverCommand{before.id});
  EXPECT_EQ(range("a"), before);
}

TEST_F(RangeScenarioWithWholeLogs, RecoveryWaitsIfOnlyAMinorityOfTheVotersIsLost) {
  const Pending<Status>& recovered = recover_from_one_lost_and_one_damaged_voter();
  wait(8);
  EXPECT_TRUE(key_space_on(1).range_table().replaced.empty()) << "the range may still elect a leader";
  EXPECT_TRUE(result_of(recovered));
  EXPECT_EQ(key_space_on(1).range_table().replaced.size(), 1U);
}

TEST_F(RangeScenarioWithWholeLogs, TheWaitOfARecoveryRestartsIfTheRangeTableHadNoLeader) {
  const Pending<Status>& recovered = recover_from_one_lost_and_one_damaged_voter();
  crash(4);
  crash(5);
  wait(15);
  start(4);
  start(5);
  wait(8);
  EXPECT_TRUE(key_space_on(1).range_table().replaced.empty()) << "a report of the range may still be on its way";
  EXPECT_TRUE(result_of(recovered));
}

// ---- damaged logs -------------------------------------------------------------------------------------------

TEST_F(RangeScenarioWithWholeLogs, ALearnerOnADamagedDiskAssumesThatItHasLostVotes) {
  crash_and_damage_log(4);
  start(4);
  wait(10);

  // The unreadable frame may have been the tombstone of an earlier replica.
  send(moving("a", {1, 2, 4}));
  ASSERT_TRUE(await_replica(4, "a"));
  EXPECT_EQ(status(4, "a").loss.kind, consensus::Loss::Kind::promises);
}

TEST_F(RangeScenarioWithWholeLogs, ALearnerOnADamagedDiskReplacesADeadVoter) {
  crash_and_damage_log(4);
  start(4);
  wait(10);

  crash(3);  // so it never tells the learner its term
  move("a", {1, 2, 4});
  ASSERT_TRUE(await("the repair", [&] { return status(4, "a").loss.kind == consensus::Loss::Kind::none; }));
  crash(2);
  put("a", "1");
}

TEST_F(RangeScenarioWithWholeLogs, TheChildOfARepairedParentAssumesThatItHasLostVotes) {
  crash_and_damage_log(3);
  swap_in("a");
  split("m");

  // The parent is repaired before it applies the split. It cannot tell whether it had applied the split before.
  start_with_slow_lookups(3);
  ASSERT_NE(status(3, "a").loss.kind, consensus::Loss::Kind::none);
  ASSERT_TRUE(await_replica(3, "z"));
  EXPECT_EQ(status(3, "a").loss.kind, consensus::Loss::Kind::none);
  EXPECT_TRUE(has_data(3, "z"));
  EXPECT_EQ(status(3, "z").loss.kind, consensus::Loss::Kind::promises);
}

TEST_F(RangeScenarioWithWholeLogs, TheChildOfASplitThatBeginsAfterTheRepairHasLostNothing) {
  crash_and_damage_log(3);
  start(3);
  ASSERT_NE(status(3, "a").loss.kind, consensus::Loss::Kind::none);
  wait(10);

  crash(2);  // so the child needs server 3 for its majority
  split("m");
  put("z", "1");
}

}  // namespace
}  // namespace quorate::ranges::simulated
