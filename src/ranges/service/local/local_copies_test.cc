#include "ranges/service/local/local_copies.h"

#include <gtest/gtest.h>

#include "ranges/service/local/node_for_test.h"

namespace quorate::ranges::service_test {
namespace {

constexpr GroupId kScratch{2 * kRangeGroups};

// ---- keeping ------------------------------------------------------------------------------------------------

std::string is_needed(LocalNode& n) { return yes_if(n.ranges.copies().is_needed(n.local(2))); }

TEST(LocalCopies, AreNeededUntilEachKeyHasALeaderAndASecondDisk) {
  static const Descriptor kOwn = make_range(2, "g-p", 2);
  static const Descriptor kNext = make_range(3, "p-", 2);
  const auto prepare = [](LocalNode& n) { n.report({kLeft, kOwn, kNext}).with_leaders({2, 10}); };
  Table<> table{{{kOwn}}, prepare, is_needed};
  table.check({
      {"only the neighbours have no leader", "no"},
      {"the range has no leader", "yes", [](LocalNode& n) { n.with_leaders({1, 3}); }},
      {"it was merged into a range without a leader", "yes", [](LocalNode& n) { n.report({make_range(1, "-p", 3)}); }},
      {"its child has no leader", "yes",
       [](LocalNode& n) { n.report({make_range(2, "g-k", 3), make_range(4, "k-p", 3)}); }},
      {"its child is not listed", "yes", [](LocalNode& n) { n.report({make_range(2, "g-k", 3)}); }},
      {"the only voter is another node", "yes", [](LocalNode& n) { n.replace(kOwn, 2); }},
      {"the only voter is this node", "no", [](LocalNode& n) { n.replace(kOwn, 1); }},
      {"two other nodes vote", "no", [](LocalNode& n) { n.report({with_members(kOwn, "23")}); }},
      {"a replacement beyond its end has no leader", "yes",
       [](LocalNode& n) { n.replace(make_range(2, "g-", 3), 1, {{"p", NodeId(1)}}); }},
  });
  table.disk = {.uninitialized = 2};
  table.check({{"the replica is empty", "no"}});
}

TEST(LocalCopies, AreNotNeededWithoutRangesOrWithoutReplication) {
  LocalNode n({{kRight}}, {.placement = {.replicas = 1}});
  EXPECT_EQ(is_needed(n), "no");
  EXPECT_EQ(is_needed(n.report({with_members(kRight, "2")}).with_leaders({2})), "no");
}

// ---- listing ------------------------------------------------------------------------------------------------

/// Polls twice for the copies of the keys from g to p. "g-p v2 @5" has version 2, and holds these keys until index 5.
std::string listed(LocalNode& n) {
  auto copies = n.ranges.copies().list("g", "p");
  if (!copies) {
    n.run();
    copies = n.ranges.copies().list("g", "p");
  }
  std::string text = copies ? "" : "pending";
  for (const Copy& copy : copies.value_or(std::vector<Copy>())) {
    add_item(text, copy.start + "-" + copy.end + " v" + std::to_string(copy.version) + " @" +
                       std::to_string(copy.until.value()));
  }
  return text;
}

void list_whole(LocalNode& n) { n.report({kWhole}); }

TEST(LocalCopies, AreListedOnlyWhenTheReplicaHasSettled) {
  const Table<> table{{{kWhole}}, list_whole, listed};
  table.check({
      {"it is idle", "- v1 @1"},
      {"an entry is not committed", "- v1 @2", [](LocalNode& n) { n.replica(1).append(); }},
      {"an entry is not applied", "pending", [](LocalNode& n) { n.replica(1).append().commit(); }},
      {"it cannot apply without a repair", "- v1 @2", [](LocalNode& n) { n.replica(1).append().commit().damage(); }},
      {"a snapshot is replacing its log", "pending",
       [](LocalNode& n) { n.replica(1).append().discarded = LogIndex(2); }},
      {"an entry is not written", "pending", [](LocalNode& n) { n.replica(1).append().apply(); }},
      {"an entry is written", "- v1 @2", [](LocalNode& n) { n.replica(1).append().collect(); }},
      {"its descriptor is not reported", "pending", [](LocalNode& n) { n.replica(1).change_members("124").collect(); }},
      {"a child has yet to start", "g- v2 @1",
       [](LocalNode& n) { n.report({kLeft, kRight}).replica(1).split().collect(); }},
      {"its log has grown since the last listing", "- v1 @2",
       [](LocalNode& n) {
         listed(n);
         n.replica(1).append();
       }},
      {"its log has grown since the last replay", "- v1 @3",
       [](LocalNode& n) {
         n.replica(1).append();
         listed(n);
         n.replica(1).append();
       }},
      {"its log grows during a replay", "- v1 @3",
       [](LocalNode& n) {
         n.replica(1).append();
         std::ignore = n.ranges.copies().list("g", "p");
         n.replica(1).append();
         n.run();
       }},
      {"it is erased during a replay", "",
       [](LocalNode& n) {
         n.replica(1).append().is_cached = false;
         listed(n);
         n.report({with_members(kWhole, "234")}).with_leaders({1}).reconcile().replica(1).fetched({});
         n.run();
       }},
  });
}

TEST(LocalCopies, AreNotListedWhileThisNodeHasYetToCreateTheRange) {
  Table<> table{.observe = listed};
  table.check({
      {"there is no range", ""},
      {"it is a voter of the first range", "pending",
       [](LocalNode& n) { n.write(BootstrapFirstRange{nodes_of("123")}); }},
      {"it has created the range", "- v1 @1",
       [](LocalNode& n) { n.write(BootstrapFirstRange{nodes_of("123")}).reconcile(); }},
      {"it is no voter", "", [](LocalNode& n) { n.write(BootstrapFirstRange{nodes_of("234")}); }},
      {"the range needs a snapshot", "", list_whole},
  });
  table.disk = {.replicas = {make_range(3, "p-", 2)}, .uninitialized = 1};
  table.check({{"the replicas are empty, or have later keys", ""}});
}

TEST(LocalCopies, IncludeTheKeysThatUnappliedEntriesMove) {
  const Table<> splits{{{kWhole}}, list_whole, listed};
  splits.check({
      {"a split", "g- v1 @2, -g v1 @3", [](LocalNode& n) { n.replica(1).append().split(); }},
      {"a split that a learner prevents", "- v1 @3",
       [](LocalNode& n) { n.replica(1).change_members("123+4").split(); }},
      {"a delayed split", "g- v1 @1, -g v1 @2",
       [](LocalNode& n) { n.replace(kRight, 2, {{"p", NodeId(1)}}).replica(1).split().apply(); }},
      {"a delayed split in a log that still grows", "- v1 @1",
       [](LocalNode& n) { n.replace(kRight, 2, {{"p", NodeId(1)}}).follower(1).split().apply(); }},
      {"a split of a follower", "g- v1 @1, -g v1 @2", [](LocalNode& n) { n.follower(1).split(); }},
  });
  const Table<> merges{{{kLeft}}, [](LocalNode& n) { n.report({kLeft, kRight}); }, listed};
  merges.check({
      {"a merge", "-g v2 @3, g- v3 @3", [](LocalNode& n) { n.replica(1).merge(); }},
      {"a merge that a leader will finish", "", [](LocalNode& n) { n.with_leaders({1}).replica(1).merge(); }},
      {"a merge that is split again", "g- v3 @3, -g v2 @4",
       [](LocalNode& n) { n.replica(1).merge().split(make_range(1, "-", 3), "g", 3); }},
      {"no merge", "", [](LocalNode& n) { n.replica(1).append(); }},
      {"no unapplied entry", "", [](LocalNode& n) { n.replica(1).append().apply(); }},
  });
}

TEST(LocalCopies, EndAtAnEntryThatCannotBeRead) {
  const auto prepare = [](LocalNode& n) {
    n.report({kWhole}).replica(1).append().is_cached = false;
    EXPECT_EQ(listed(n), "pending");
    n.replica(1).is_cached = true;
  };
  const Table<> table{{{kWhole}}, prepare, listed};
  table.check({
      {"the read is in progress", "pending"},
      {"it succeeds", "- v1 @2", [](LocalNode& n) { n.replica(1).fetched({}); }},
      {"it fails", "- v1 @1", [](LocalNode& n) { n.replica(1).fetched(fail(ErrorCode::corrupt, "log")); }},
  });
}

TEST(LocalCopies, IgnoreAFailedReadOfAnotherLog) {
  LocalNode n({{kLeft, kRight}});
  n.report({kLeft, kRight}).replica(1).append();
  listed(n);
  n.replica(2).append();
  EXPECT_FALSE(n.ranges.copies().list("g", "p"));
  n.replica(1).fetched(fail(ErrorCode::corrupt, "log"));
  EXPECT_EQ(listed(n), "g- v2 @2");
}

TEST(LocalCopies, AreDamagedIfTheReplicaMayLackAcknowledgedEntries) {
  const auto observe = [](LocalNode& n) { return yes_if(applied_copy_of(n.local(1)).is_damaged); };
  const Table<> table{{{kWhole}}, [](LocalNode& n) { n.ranges.follow_range_table(); }, observe};
  table.check({
      {"it is an intact follower", "no", [](LocalNode& n) { n.follower(1); }},
      {"it has lost entries", "yes", [](LocalNode& n) { n.replica(1).damage(); }},
      {"its tail is uncertain", "yes", [](LocalNode& n) { n.replica(1).own.uncertain_tail = true; }},
      {"its disk was rolled back", "yes", [](LocalNode& n) { n.replica(1).is_untrusted = true; }},
      {"it lacks the listed membership", "yes", [](LocalNode& n) { n.report({with_members(kWhole, "124")}); }},
      {"it is outdated without a leader", "no", [](LocalNode& n) { n.local(1).is_outdated = true; }},
      {"it is outdated despite a leader", "yes",
       [](LocalNode& n) {
         n.follower(1);
         n.local(1).is_outdated = true;
       }},
  });
}

TEST(LogReplay, WaitsForARecordThatIsNotCached) {
  LocalNode n({{kWhole}});
  n.store.inner.behaviour.pending_per_million = 1'000'000;
  n.replica(1).append(kWhole, CompareAndSwap{{Buffer::copy_of("k"), Buffer::copy_of("v")}});
  struct Waiter {
    void on_ready(std::uint64_t) {}
  } waiter;
  LogReplay replay(n.local(1), LogIndex(2), n.record_store());
  EXPECT_EQ(replay.advance(&n.local(1), Callback<>::to<&Waiter::on_ready>(&waiter), {}), LogReplay::Progress::waits);
}

TEST(LogReplay, EndsAtOnceIfTheRecordsAreNotAtTheAppliedIndex) {
  LocalNode n({{kWhole}});
  n.replica(1).append().apply().append();
  EXPECT_EQ(LogReplay(n.local(1), LogIndex(3), n.record_store()).advance(&n.local(1), {}, {}),
            LogReplay::Progress::done);
}

TEST(LogReplay, YieldsAfterALargeEntry) {
  LocalNode n({{kWhole}});
  n.replica(1).put(kWhole, std::string(2100, 'k')).append();
  LogReplay replay(n.local(1), LogIndex(3), n.record_store());
  EXPECT_EQ(replay.advance(&n.local(1), {}, {}), LogReplay::Progress::in_progress);
  EXPECT_EQ(replay.state_machine().applied(), LogIndex(2));
}

// ---- replacements -------------------------------------------------------------------------------------------

void lose_right_half(LocalNode& n) { n.report({kLeft}).replace(kRight).replica(1).put(kWhole, "ahx").collect(); }

/// Lets the replacement choose its copies. No key is copied before time passes.
void begin_copying(LocalNode& n) {
  env::RecordBatch batch;
  EXPECT_FALSE(n.ranges.copies().inherit(n.table.table().find(RangeId(10))->descriptor, batch));
}

TEST(LocalCopies, FillAReplacementWithAllItsKeysOrDoNotCreateIt) {
  const auto observe = [](LocalNode& n) { return n.reconcile().take_failure() ? "failed" : n.keys_of(10); };
  const Table<> table{{{kWhole}}, lose_right_half, observe};
  table.check({
      {"the keys are applied", "hx"},
      {"a key is only in the log", "hkx", [](LocalNode& n) { n.replica(1).put(kWhole, "k"); }},
      {"the log also splits the keys off", "hkx",
       [](LocalNode& n) { n.replica(1).put(kWhole, "k").split(kWhole, "p"); }},
      {"an entry waits for a record", "hkmx",
       [](LocalNode& n) {
         n.store.inner.behaviour = {.pending_per_million = 1'000'000, .lookup_delay = 1ms};
         n.replica(1).append(kWhole, CompareAndSwap{{Buffer::copy_of("k"), Buffer::copy_of("v")}}).put(kWhole, "m");
       }},
      {"the replica applies an entry meanwhile", "hkmx",
       [](LocalNode& n) {
         begin_copying(n);
         n.replica(1).put(kWhole, "k").collect();
         n.replica(1).put(kWhole, "m");
       }},
      {"reads are slow", "hx",
       [](LocalNode& n) {
         n.hang_store();
         n.reconcile().run(2s);
       }},
      {"the store is stalled", "absent", [](LocalNode& n) { n.store.inner.behaviour.stalled = true; }},
      {"the node closes", "absent", [](LocalNode& n) { n.context.is_closed = true; }},
      {"a read fails", "failed", [](LocalNode& n) { n.store.fails_reads = true; }},
      {"a write fails", "failed", [](LocalNode& n) { n.store.fails_next_write = true; }},
  });
}

TEST(LocalCopies, FollowALogThatChangesWhileTheReplacementReadsIt) {
  const auto prepare = [](LocalNode& n) {
    lose_right_half(n);
    n.replica(1).put(kWhole, "k");
    n.ranges.follow_range_table();
    n.process.loop.pass(1ms);  // the first replay, which lists the copies
    n.replica(1).is_cached = false;
    n.run();
    n.replica(1).is_cached = true;
  };
  const Table<> table{{{kWhole}}, prepare, [](LocalNode& n) { return n.reconcile().keys_of(10); }};
  table.check({
      {"the log grows", "hkmx", [](LocalNode& n) { n.replica(1).put(kWhole, "m"); }},
      {"the entry is damaged", "hx", [](LocalNode& n) { n.replica(1).fetched(fail(ErrorCode::corrupt, "log")); }},
  });
}

TEST(LocalCopies, FillAReplacementFromSeveralReplicas) {
  LocalNode n({{kLeft, kRight}});
  n.replica(1).put(kLeft, "ab").collect();
  n.replica(2).put(kRight, "hx").collect();
  EXPECT_EQ(n.report({kRight}).replace(make_range(1, "-", 3)).reconcile().keys_of(10), "abhx");
}

TEST(LocalCopies, GiveEachReplacementItsOwnKeys) {
  LocalNode n({{kLeft, kRight}});
  n.replica(1).put(kLeft, "ab").collect();
  n.replica(2).put(kRight, "hx").collect();
  n.report({kLeft}).replace(kRight).replace(kLeft);
  begin_copying(n);
  n.run();
  env::RecordBatch batch;
  EXPECT_FALSE(n.ranges.copies().inherit(n.table.table().find(RangeId(11))->descriptor, batch));
  EXPECT_EQ(n.reconcile().keys_of(10), "hx");
  EXPECT_EQ(n.keys_of(11), "ab");
}

TEST(LocalCopies, StartOverIfTheChosenReplicaIsErased) {
  LocalNode n({{kLeft, kRight}});
  n.replica(2).put(kRight, "h").collect();
  n.report({kRight}).replace(make_range(1, "-", 3)).hang_store();
  n.reconcile().save_table().with_leaders({10}).with_commits({10}).run(3s);
  EXPECT_EQ(n.keys_of(10), "");
}

TEST(LocalCopies, DiscardTheKeysOfAnUnfinishedReplacement) {
  LocalNode n({{kWhole}});
  lose_right_half(n);
  begin_copying(n);
  n.run();
  EXPECT_TRUE(n.has_records(kScratch));
  n.replace(Descriptor(n.table.table().find(RangeId(10))->descriptor), 2).run();
  EXPECT_FALSE(n.has_records(kScratch)) << "the replacement is gone";

  n.write_record(kScratch);
  EXPECT_TRUE(n.ranges.copies().open());
  EXPECT_FALSE(n.has_records(kScratch)) << "the node has restarted";
}

}  // namespace
}  // namespace quorate::ranges::service_test
