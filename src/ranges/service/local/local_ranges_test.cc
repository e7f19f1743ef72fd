#include "ranges/service/local/local_ranges.h"

#include <gtest/gtest.h>

#include "ranges/service/local/node_for_test.h"

namespace quorate::ranges::service_test {
namespace {

const Descriptor kMoved = with_members(kWhole, "234");  // at index 3
const Descriptor kMergedElsewhere = make_range(1, "-", 3, "234");

template <std::uint64_t Id>
std::string reconciled(LocalNode& n) {
  return n.reconcile().state_of(Id);
}

void move_away(LocalNode& n) { n.report({kMoved}).with_leaders({1}); }
void list_split(LocalNode& n) { n.report({kLeft, kRight}); }
void merge_away(LocalNode& n) { n.report({kRight, kMergedElsewhere}).with_leaders({1}); }

// ---- removing -----------------------------------------------------------------------------------------------

TEST(LocalRanges, RetireAReplicaOnlyIfItHasLeftAndNothingNeedsIt) {
  const Table<> table{{{kWhole}}, move_away, reconciled<1>};
  table.check({
      {"it has missed its removal", "tombstone"},
      {"it has applied its removal", "tombstone",
       [](LocalNode& n) { n.replica(1).append().change_members("234").apply(); }},
      {"it votes again in an uncommitted entry", "running",
       [](LocalNode& n) { n.replica(1).append().change_members("234").commit().change_members("123"); }},
      {"it has applied its return as a learner", "running",
       [](LocalNode& n) { n.replica(1).append().change_members("234").change_members("234+1").apply(); }},
      {"the table lists it as a learner", "running",
       [](LocalNode& n) { n.report({with_members(kWhole, "234+1", 4)}); }},
      {"the range has no leader", "running", [](LocalNode& n) { n.with_leaders({}); }},
      {"its log goes on, and it follows a leader", "running",
       [](LocalNode& n) { n.follower(1).append().append().append(); }},
      {"its log goes on, but the leader ignores it", "tombstone",
       [](LocalNode& n) { n.replica(1).append().append().append(); }},
      {"its log ends at the listed membership", "tombstone", [](LocalNode& n) { n.follower(1).append().append(); }},
      {"its log goes on without it", "tombstone",
       [](LocalNode& n) { n.follower(1).append().change_members("234").append(); }},
      {"it has missed a split whose child has committed nothing", "running",
       [](LocalNode& n) { n.report({with_members(kLeft, "234"), kRight}).with_leaders({1, 2}); }},
      {"it has missed a split whose child has committed", "tombstone",
       [](LocalNode& n) { n.report({with_members(kLeft, "234"), kRight}).with_leaders({1, 2}).with_commits({2}); }},
      {"its split is not saved", "running", [](LocalNode& n) { n.replica(1).split().collect(); }},
      {"its split is saved", "tombstone", [](LocalNode& n) { n.replica(1).split().save(); }},
  });
}

TEST(LocalRanges, KeepALogThatMayHaveReturnedUntilTheRangeHasALeader) {
  LocalNode n({.uninitialized = 1});
  n.report({kMoved}).replica(1).append().append().append().change_members("123");
  EXPECT_EQ(reconciled<1>(n), "uninitialized");
  n.with_leaders({1}).run();
  EXPECT_EQ(n.state_of(1), "tombstone");
}

TEST(LocalRanges, KeepAReplicaThatMayStillReplayASplit) {
  const auto prepare = [](LocalNode& n) {
    move_away(n);
    n.local(1).state_machine.on_saved(LogIndex(1));
  };
  const Table<> table{{.replicas = {kWhole}, .replaying = 1}, prepare, reconciled<1>};
  table.check({
      {"it replays", "running"},
      {"it has replayed", "tombstone", [](LocalNode& n) { n.replica(1).apply(); }},
      {"it cannot replay its damaged log", "tombstone", [](LocalNode& n) { n.replica(1).damage(); }},
  });
}

TEST(LocalRanges, RemoveAGoneRangeOnlyIfThatIsDurableAndItsKeysAreSafe) {
  const Table<> table{{{kRight}}, merge_away, reconciled<2>};
  table.check({
      {"the table is not saved", "running"},
      {"the table is saved", "absent", [](LocalNode& n) { n.save_table(); }},
      {"the new owner has no leader", "running", [](LocalNode& n) { n.save_table().with_leaders({}); }},
      {"a new owner with a voter here has committed nothing", "running",
       [](LocalNode& n) {
         n.report({make_range(1, "-g", 4, "234"), make_range(3, "g-", 4)}).save_table().with_leaders({1, 3});
       }},
  });
}

TEST(LocalRanges, RemoveNothingThatTheTableMayNotKnowYet) {
  LocalNode n({{kWhole, kRight}});
  move_away(n);
  n.run();
  EXPECT_EQ(n.state_of(1), "running") << "the table may be older than the replica";
  EXPECT_EQ(reconciled<2>(n), "running") << "the table does not list it";
  EXPECT_EQ(n.ranges.ids(), std::vector{RangeId(2)});
  EXPECT_EQ(n.context.counts.replicas, 1U);
}

TEST(LocalRanges, KeepALogWithoutRecordsWhileAnotherReplicaReplays) {
  const auto prepare = [](LocalNode& n) { n.report({kLeft, with_members(kRight, "234")}); };
  Table<> table{{.replicas = {kLeft}, .logged = 2, .replaying = 1}, prepare, reconciled<2>};
  table.check({
      {"the other one replays", "log", [](LocalNode& n) { n.local(1).state_machine.on_saved(LogIndex(1)); }},
      {"its replay is not saved", "log", [](LocalNode& n) { n.replica(1).apply(); }},
      {"its replay is saved", "tombstone", [](LocalNode& n) { n.replica(1).save(); }},
  });
  table.disk.replaying = 0;
  table.check({{"it has nothing to replay", "tombstone"}});
}

TEST(LocalRanges, RemoveTheTombstoneOfAGoneRangeEvenDuringAReplay) {
  LocalNode n({.replicas = {kLeft, kRight}, .replaying = 1});
  n.report({kLeft, with_members(kRight, "234")}).with_leaders({2});
  EXPECT_EQ(reconciled<2>(n), "tombstone");
  n.report({make_range(1, "-", 3)}).save_table().run();
  EXPECT_EQ(n.state_of(2), "absent");
}

TEST(LocalRanges, EraseAtAStartOnlyTheRecordsOfAGoneRangeWithoutALog) {
  const Descriptor foreign = make_range(ids_of(KeySpaceKind::transactional).first.value(), "-", 1);
  int watched = 0;
  LocalNode n({.replicas = {kLeft, kRight, make_range(3, "p-", 2), foreign}, .logged = 3},
              {.on_replica = [&watched](RangeStateMachine&) { ++watched; }}, /*opens=*/false);
  n.report({kRight, make_range(3, "p-", 2), kMergedElsewhere});
  ASSERT_TRUE(n.ranges.open());
  EXPECT_EQ(n.ranges.ids(), (std::vector{RangeId(1), RangeId(3)}));
  EXPECT_EQ(watched, 2);
  EXPECT_EQ(n.state_of(2), "absent");
  EXPECT_EQ(n.state_of(foreign.id.value()), "records") << "it belongs to the other key space";
}

// ---- snapshots ----------------------------------------------------------------------------------------------

const Descriptor kParent = make_range(1, "-p", 2);
const Descriptor kShrunk = make_range(1, "-g", 3);
const Descriptor kChild = make_range(2, "g-p", 3);

std::string may_skip_split(LocalNode& n) { return yes_if(n.ranges.may_install_snapshot(n.local(1), kShrunk)); }
void list_child(LocalNode& n) { n.report({kShrunk, kChild}); }

TEST(LocalRanges, InstallASnapshotThatTakesNoKeysAway) {
  LocalNode n({.replicas = {kParent}, .uninitialized = 2});
  n.replica(1).append();
  EXPECT_TRUE(n.ranges.may_install_snapshot(n.local(1), kParent));
  EXPECT_TRUE(n.ranges.may_install_snapshot(n.local(1), make_range(1, "-", 3)));
  EXPECT_TRUE(n.ranges.may_install_snapshot(n.local(2), kChild));
}

TEST(LocalRanges, SkipASplitOnlyIfTheTableKnowsWhereItsKeysAre) {
  const Table<> table{.disk = {{kParent}}, .observe = may_skip_split};
  table.check({
      {"the table is empty", "no"},
      {"it lacks the split", "no", [](LocalNode& n) { n.report({with_members(kParent, "234")}); }},
      {"it lacks the child", "no", [](LocalNode& n) { n.report({kShrunk}); }},
      {"it lacks the second child", "no", [](LocalNode& n) { n.report({kShrunk, make_range(2, "g-k", 4, "234")}); }},
      {"it lists an owner that is not later", "no",
       [](LocalNode& n) { n.report({kShrunk, make_range(2, "g-p", 2, "234")}); }},
      {"it lists the child before the parent's split", "yes",
       [](LocalNode& n) { n.report({kParent, with_members(kChild, "234")}); }},
      {"the child was merged back", "yes", [](LocalNode& n) { n.report({make_range(1, "-p", 4)}); }},
      {"the child has no voter here", "yes", [](LocalNode& n) { n.report({kShrunk, with_members(kChild, "234+1")}); }},
      {"the split is applied, but the child is not written", "no",
       [](LocalNode& n) { n.replica(1).split(kParent).apply(); }},
      {"the child is written", "yes", [](LocalNode& n) { n.replica(1).split(kParent).collect(); }},
  });
}

TEST(LocalRanges, SkipASplitOnlyIfTheChildHasEnoughCopies) {
  Table<> table{{{kParent}}, list_child, may_skip_split};
  table.check({
      {"it has a leader, but no commit", "no", [](LocalNode& n) { n.with_leaders({2}); }},
      {"it has a commit, but no leader", "no", [](LocalNode& n) { n.with_commits({2}); }},
      {"it has both", "yes", [](LocalNode& n) { n.with_leaders({2}).with_commits({2}); }},
      {"it has a leader and new members", "yes",
       [](LocalNode& n) { n.with_leaders({2}).report({with_members(kChild, "124", 2)}); }},
      {"the parent is being erased", "no", [](LocalNode& n) { n.local(1).replica = nullptr; }},
  });
  table.disk.replicas.push_back(kChild);
  table.check({
      {"its replica here is not saved", "no"},
      {"its replica here is saved", "yes", [](LocalNode& n) { n.replica(2).save(); }},
  });
}

TEST(LocalRanges, KeepUnappliedEntriesThatMayHaveTheKeysOfALaterNeighbour) {
  const auto prepare = [](LocalNode& n) { n.report({kShrunk, with_members(kChild, "234")}).replica(1).append(); };
  const Table<> table{{{kParent}}, prepare, may_skip_split};
  table.check({
      {"the neighbour needs copies", "no", [](LocalNode& n) { n.report({make_range(3, "p-", 4)}); }},
      {"all entries are applied", "yes", [](LocalNode& n) { n.report({make_range(3, "p-", 4)}).replica(1).apply(); }},
      {"the neighbour is not later", "yes", [](LocalNode& n) { n.report({make_range(3, "p-", 2)}); }},
      {"the neighbour is elsewhere", "yes", [](LocalNode& n) { n.report({make_range(3, "p-", 4, "234")}); }},
  });
}

// ---- adding -------------------------------------------------------------------------------------------------

TEST(LocalRanges, DoNotStartAnEmptyReplicaThatALocalSplitMayCreate) {
  const Table<> table{{{kWhole}}, list_split, reconciled<2>};
  table.check({
      {"the parent lags", "absent"},
      {"the child has changed its members", "uninitialized",
       [](LocalNode& n) { n.report({with_members(kRight, "124")}); }},
      {"the parent has applied the split", "absent", [](LocalNode& n) { n.replica(1).split().apply(); }},
      {"the parent has written the child", "running", [](LocalNode& n) { n.replica(1).split().collect(); }},
      {"the parent needs a snapshot", "uninitialized",
       [](LocalNode& n) { std::ignore = n.ranges.may_install_snapshot(n.local(1), kLeft); }},
      {"the parent was replaced", "uninitialized", [](LocalNode& n) { n.replace(kLeft, 2); }},
      {"the parent has left, and its log has ended", "uninitialized",
       [](LocalNode& n) { n.report({with_members(kLeft, "234")}); }},
      {"the parent has left, and still applies its log", "absent",
       [](LocalNode& n) { n.report({with_members(kLeft, "234")}).replica(1).append().commit(); }},
  });
}

TEST(LocalRanges, WaitOnlyForAReplicaThatMayBeAnAncestor) {
  struct Case {
    const char* description;
    Disk disk;
    Descriptor listed;
    const char* expected;
  };
  const Descriptor moved = with_members(kRight, "124");
  const Case cases[] = {
      {"there is no replica", {}, kRight, "uninitialized"},
      {"the replica lacks the keys", {{make_range(1, "-g", 1)}}, kRight, "uninitialized"},
      {"the replica is not older", {{make_range(1, "-", 2)}}, kRight, "uninitialized"},
      {"a log waits even with new members", {.replicas = {kWhole}, .logged = 2}, moved, "log"},
      {"an empty replica is no ancestor", {.uninitialized = 1, .logged = 2}, kRight, "uninitialized"},
      {"a log waits for any replay", {.replicas = {kLeft}, .logged = 2, .replaying = 1}, kRight, "log"},
      {"there is no log to lose", {.replicas = {kLeft}, .replaying = 1}, kRight, "uninitialized"},
  };
  for (const Case& one : cases) {
    LocalNode n(one.disk);
    EXPECT_EQ(reconciled<2>(n.report({one.listed})), one.expected) << one.description;
  }
}

TEST(LocalRanges, BootstrapTheFirstRangeOnceItsRecordsAreDurable) {
  const auto prepare = [](LocalNode& n) { n.write(BootstrapFirstRange{nodes_of("123")}); };
  const auto observe = [](LocalNode& n) {
    return n.reconcile().take_failure() ? "failed with " + n.state_of(1) : n.state_of(1);
  };
  Table<> table{{}, prepare, observe};
  table.check({
      {"the flush succeeds", "running"},
      {"the flush hangs", "records", [](LocalNode& n) { n.hang_store(); }},
      {"the flush fails", "failed with records",
       [](LocalNode& n) { n.store.inner.behaviour.fail_flushes_per_million = 1'000'000; }},
      {"the write fails", "failed with records", [](LocalNode& n) { n.store.fails_next_write = true; }},
      {"the node closes", "records", [](LocalNode& n) { n.context.is_closed = true; }},
      {"the range is replaced during the flush", "running",
       [](LocalNode& n) {
         n.hang_store();
         n.reconcile().replace(kWhole, 2).run(2s);
       }},
  });
  table.disk.logged = 1;
  table.check({{"it has a log", "running"}});
  table.disk.replicas = {kRight};
  table.check({{"it has an unreported child", "running"}});
}

TEST(LocalRanges, LetOnlyTheFirstVoterOfANewRangeCampaignAtOnce) {
  for (const bool is_first : {true, false}) {
    LocalNode n;
    n.write(BootstrapFirstRange{nodes_of("123")}).hang_store();
    n.reconcile().report({with_members(kWhole, is_first ? "124" : "234")}).run(2s);
    EXPECT_EQ(n.campaigning.contains(RangeId(1)), is_first);
  }
}

TEST(LocalRanges, DoNotBootstrapAReplacementThatHasRunBefore) {
  LocalNode n({.logged = 10});
  EXPECT_EQ(reconciled<10>(n.replace(kWhole)), "uninitialized");
}

TEST(LocalRanges, ReconcileMoreRangesThanFitIntoOneSlice) {
  LocalNode n;
  for (std::uint64_t id = 100; id <= 170; ++id) {
    n.report({make_range(id, std::to_string(id) + "-" + std::to_string(id + 1), 1, id == 170 ? "1" : "2")});
  }
  EXPECT_EQ(reconciled<170>(n), "uninitialized");
}

TEST(LocalRanges, StopTheNodeIfAReplicaCannotStartOrBeErased) {
  LocalNode n({{kLeft}});
  n.write_record(group_of(kRight.id), records::Kind::descriptor);
  EXPECT_TRUE(n.report({kRight}).reconcile().take_failure());
  n.hang_store();
  ASSERT_TRUE(n.server->remove_group(group_of(kLeft.id), {}));
  n.report({with_members(kLeft, "234")}).with_leaders({1}).run();
  EXPECT_TRUE(n.take_failure());
}

// ---- splits -------------------------------------------------------------------------------------------------

std::string creates_child(LocalNode& n) { return yes_if(n.ranges.create_child(n.local(1), kRight, LogIndex(1))); }

std::string applies_split(LocalNode& n) { return yes_if(n.replica(1).split().apply().applied() == LogIndex(2)); }

void begin_erasing_child(LocalNode& n) {
  n.report({with_members(kRight, "234")}).with_leaders({2}).hang_store();
  n.reconcile();
}

TEST(LocalRanges, CreateAChildUnlessItMayHaveRunHere) {
  Table<> table{.disk = {{kWhole}}, .observe = creates_child};
  table.check({
      {"it is new", "yes"},
      {"it is gone", "no", [](LocalNode& n) { merge_away(n); }},
      {"the parent has yet to stop", "yes", [](LocalNode& n) { n.local(1).replica = nullptr; }},
  });
  table.disk.logged = 2;
  table.check({{"it is gone, but its log is left", "yes", merge_away}});
  table.disk.replicas.push_back(kRight);
  table.check({{"it runs", "no"}, {"it is being erased", "no", begin_erasing_child}});
}

TEST(LocalRanges, StartNoChildOfAStoppedParentOrOnAClosedNode) {
  LocalNode n({{kWhole}});
  LocalRange stopped(RangeId(7), n.record_store(), n);
  EXPECT_FALSE(n.ranges.create_child(stopped, kRight, LogIndex(1)));
  n.replica(1).split().collect();
  n.context.is_closed = true;
  n.run();
  EXPECT_EQ(n.state_of(2), "records");
}

bool has_loss(LocalNode& n, std::uint64_t id) { return n.replica(id).own.loss.kind != consensus::Loss::Kind::none; }

// LocalNode reports each split at index 1.
TEST(LocalRanges, AssumeThatAChildHasLostItsLogUnlessItsSplitIsNew) {
  const auto observe = [](LocalNode& n) {
    n.replica(1).split().collect();
    n.run();
    return yes_if(has_loss(n, 2));
  };
  Table<> table{.disk = {.replicas = {kWhole}, .logged = 1, .has_lost_frame = true}, .observe = observe};
  table.check({
      {"the parent's log is intact", "no"},
      {"its repair ended at the split", "yes", [](LocalNode& n) { n.local(1).repaired_at = LogIndex(1); }},
      {"the end of its repair is not noted", "yes",
       [](LocalNode& n) {
         n.local(1).repaired_at.reset();
         n.replica(1).damage();
       }},
  });
  table.disk.logged = 0;
  table.check({
      {"it is damaged again after a repair", "yes", [](LocalNode& n) { n.local(1).repaired_at = LogIndex(); }},
  });
}

TEST(LocalRanges, AssumeThatOnlyAReplacementCannotHaveLostItsLog) {
  LocalNode n({.has_lost_frame = true});
  EXPECT_TRUE(has_loss(n.write(BootstrapFirstRange{nodes_of("123")}).reconcile(), 1));
  EXPECT_TRUE(has_loss(n.report({kLeft, with_members(kRight, "234+1")}).reconcile(), 2));
  EXPECT_FALSE(has_loss(n.replace(kLeft).reconcile(), 10));
}

TEST(LocalRanges, ApplyASplitUnlessAnEmptyChildNeedsItsKeys) {
  Table<> table{.disk = {.replicas = {kWhole}, .uninitialized = 2}, .observe = applies_split};
  table.check({
      {"the child needs them", "no", list_split},
      {"the child is not listed", "yes"},
      {"the child has enough copies", "yes", [](LocalNode& n) { list_split(n.with_leaders({2}).with_commits({2})); }},
      {"the child is being erased", "no", begin_erasing_child},
  });
  table.disk = {{kWhole, kRight}};
  table.check({{"the child is not empty", "yes", list_split}});
}

TEST(LocalRanges, ApplyASplitUnlessAReplacementNeedsTheKeysOfItsGoneChild) {
  Table<> table{{{kWhole}}, list_split, applies_split};
  table.check({
      {"this node has yet to copy them", "no", [](LocalNode& n) { n.replace(kRight); }},
      {"another node copies them", "yes", [](LocalNode& n) { n.replace(kRight, 2); }},
      {"the child was merged", "yes", [](LocalNode& n) { n.report({make_range(1, "-", 3)}); }},
      {"the child is not gone", "yes", [](LocalNode& n) { n.replace(kLeft); }},
      {"the replacement runs", "yes", [](LocalNode& n) { n.replace(kRight).reconcile(); }},
      {"the replacement is written", "yes",
       [](LocalNode& n) {
         n.store.inner.behaviour.flushes_hang_until = n.context.now() + 1h;
         n.replace(kRight).reconcile();
       }},
      {"the missing range is no replacement", "yes", [](LocalNode& n) { n.report({make_range(3, "c-", 4)}); }},
  });
}

TEST(LocalRanges, DelayASplitOnlyForReplacementsThatOverlapTheParent) {
  const auto observe = [](LocalNode& n) {
    return yes_if(n.replica(2).split(kChild, "k", 3).apply().applied() == LogIndex(1));
  };
  const auto prepare = [](LocalNode& n) { n.report({make_range(3, "k-p", 4), make_range(1, "-p", 6)}); };
  const Table<> table{{{kChild}}, prepare, observe};
  table.check({
      {"it begins before the parent", "yes", [](LocalNode& n) { n.replace(make_range(1, "-p", 6)); }},
      {"it begins at the parent's end", "no", [](LocalNode& n) { n.replace(make_range(4, "p-", 2)); }},
  });
}

TEST(LocalRanges, EraseAnEmptyChildSoThatTheSplitCreatesIt) {
  LocalNode n({.replicas = {kWhole}, .uninitialized = 2});
  n.report({kRight}).replace(kLeft).hang_store();
  n.replica(1).put(kWhole, "ahx").split(kWhole, "gp").apply();
  n.run();
  EXPECT_EQ(n.keys_of(1), "ahx");
  EXPECT_FALSE(n.local(1).waits_for_replacement());
  n.run(2s);
  EXPECT_EQ(n.keys_of(1), "a");
  n.replica(1).collect();
  n.run();
  EXPECT_EQ(n.keys_of(2), "h");
  EXPECT_EQ(n.keys_of(3), "x");
}

TEST(LocalRanges, ResumeASplitOnceTheReplacementHasItsKeys) {
  LocalNode n({{kWhole}});
  n.report({kLeft}).replace(kRight).replica(1).put(kWhole, "ahx").split().collect();
  n.run();
  EXPECT_EQ(n.keys_of(1), "ahx");
  EXPECT_EQ(n.reconcile().keys_of(10), "hx");
  EXPECT_EQ(n.keys_of(1), "a");
}

TEST(LocalRanges, ReleaseTheChildrenOfASplitThatNoLongerWaits) {
  const auto prepare = [](LocalNode& n) {
    n.report({kLeft, with_members(kRight, "124")}).hang_store();
    n.replica(1).split().apply();
    n.reconcile();
  };
  const auto observe = [](LocalNode& n) {
    n.run(3s);
    return n.state_of(2);
  };
  const Table<> table{{.replicas = {kWhole}, .uninitialized = 2}, prepare, observe};
  table.check({
      {"the split goes on", "tombstone"},
      {"the parent is erased", "uninitialized",
       [](LocalNode& n) { n.report({with_members(kLeft, "234")}).with_leaders({1, 2}); }},
      {"the parent has started anew", "uninitialized", [](LocalNode& n) { n.local(1).delayed_split.reset(); }},
  });
}

TEST(PendingSplits, CoverOnlyTheirOwnChildren) {
  LocalNode n({{kParent}});
  const RangeReplicas none(*n.server);
  PendingSplits splits(none);
  splits.reserve(RangeId(1), {RangeId(3), RangeId(5)});
  splits.on_applied(RangeId(1));
  for (std::uint64_t id = 2; id <= 5; ++id) {
    EXPECT_EQ(splits.may_create(make_range(id, "g-", 2)), id == 3 || id == 4) << id;
  }
  splits.prune();

  n.replica(1).split(kParent).apply();
  EXPECT_EQ(reconciled<3>(n.report({make_range(3, "p-", 2)})), "uninitialized");
}

TEST(ReplayBarrier, DoesNotWaitForAnErasedReplica) {
  LocalNode n({.replicas = {kWhole}, .replaying = 1});
  ReplayBarrier barrier;
  EXPECT_FALSE(barrier.is_replaying(n.local(1)));
  barrier.add(n.local(1));
  EXPECT_TRUE(barrier.is_replaying(n.local(1)));
  EXPECT_TRUE(barrier.is_passed(RangeReplicas(*n.server)));
}

// ---- serving ------------------------------------------------------------------------------------------------

std::string standing(LocalNode& n) {
  std::string text = n.ranges.is_outdated(n.local(1)) ? "outdated" : "current";
  text += n.local(1).may_campaign() ? ", may campaign" : "";
  return text + (n.ranges.has_all_replicas() ? ", complete" : "");
}

TEST(LocalRanges, CompareAReplicaWithARecentTable) {
  const Table<> stale{.disk = {{kLeft}}, .observe = standing};
  stale.check({{"the table is not recent", "outdated"}});
  const Table<> table{{{kLeft}}, [](LocalNode& n) { n.ranges.follow_range_table(); }, standing};
  table.check({
      {"it is not listed", "current, may campaign, complete"},
      {"it is listed", "current, may campaign, complete",
       [](LocalNode& n) { n.report({kLeft, with_members(kRight, "234")}); }},
      {"the table lacks its split", "current, may campaign", [](LocalNode& n) { n.report({kWhole}); }},
      {"another replica is missing", "current, may campaign", list_split},
      {"its log lacks the membership", "outdated, complete",
       [](LocalNode& n) { n.report({with_members(kLeft, "124", 2)}); }},
      {"its log has the membership", "outdated, may campaign, complete",
       [](LocalNode& n) { n.report({with_members(kLeft, "124", 2)}).replica(1).append(); }},
      {"it is recovered", "outdated, complete", [](LocalNode& n) { n.replace(kLeft, 2); }},
  });
}

TEST(LocalRanges, FindTheNewestInitializedReplicaByKey) {
  const Descriptor older = make_range(2, "g-", 2);
  const Descriptor newer = make_range(3, "g-", 4);
  LocalNode n({.replicas = {older, newer}, .uninitialized = 4});
  EXPECT_EQ(n.ranges.find("a"), nullptr);
  n.report({older, newer}).save_table().with_leaders({3}).with_commits({3});
  EXPECT_EQ(reconciled<2>(n), "absent");
  EXPECT_EQ(n.ranges.find("h"), &n.local(3));
}

TEST(LocalRange, NotesWhereTheRepairOfItsLogHasEnded) {
  LocalNode n({.replicas = {kWhole}, .has_lost_frame = true});
  n.replica(1).put(kWhole, "a").apply();
  EXPECT_FALSE(n.local(1).repaired_at);
  n.replica(1).own.loss = {};
  n.replica(1).put(kWhole, "b").apply().put(kWhole, "c").apply();
  EXPECT_EQ(n.local(1).repaired_at, LogIndex(3));
}

TEST(LocalRange, IgnoresEventsWhileItIsBeingErased) {
  LocalNode n({{kWhole}});
  group::GroupEvents& events = n.report({kWhole}).reconcile().local(1);
  n.leader_changes = 0;
  events.on_role_changed({});
  n.local(1).replica = nullptr;
  n.local(1).repaired_at.reset();
  events.on_role_changed({});
  events.on_loss_repaired();
  EXPECT_EQ(n.leader_changes, 1);
  EXPECT_FALSE(n.local(1).repaired_at);
  EXPECT_TRUE(events.may_campaign());
}

}  // namespace
}  // namespace quorate::ranges::service_test
