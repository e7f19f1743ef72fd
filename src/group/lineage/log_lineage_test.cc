#include "group/lineage/log_lineage.h"

#include "group/lineage/node_for_test.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

/// The log has the terms 1 2 2 3 3, and is committed up to index 3.
class LogLineageTest : public NodeWithHistory {
 protected:
  LogLineageTest() {
    append({1, 2, 2, 3, 3});
    lineage_.on_commit(LogIndex(3));
  }
  LogSummary summary() { return lineage_.summarize(core_.status.last); }
  // These return 0 if there is no fork.
  std::uint64_t fork_with(const LogSummary& other) { return lineage_.find_fork(summary(), other).value(); }
  std::uint64_t fork_in_received(const consensus::Put& one) {
    return lineage_.find_fork(std::span(&one.entry, 1)).value();
  }
  std::uint64_t fork_in_write(const consensus::PersistOp& op) {
    return lineage_.find_fork(consensus::Persist{WriteSeq(1), {op}}).value();
  }

  LogLineage lineage_{GroupId(1), node_, /*terms_rise=*/true};
};

TEST_F(LogLineageTest, ASummaryHasOneRunForEachTerm) {
  EXPECT_EQ(summary().lineage, (Lineage{{run(1, 1, 1), run(2, 3, 2), run(4, 5, 3)}}));
  EXPECT_EQ(summary().committed, LogIndex(3));
  EXPECT_EQ(summary().end, id(5, 3));
  log_.put(5, 4, "new");
  EXPECT_EQ(summary().lineage, (Lineage{{run(1, 1, 1), run(2, 3, 2), run(4, 4, 3), run(5, 5, 4, "new")}}));
}

TEST_F(LogLineageTest, IfTermsMayFallASummaryEndsAtTheFirstGapAndHasTheHighestTerm) {
  log_.put(7, 2, "own");
  const LogSummary slots = LogLineage(GroupId(1), node_, /*terms_rise=*/false).summarize(LogIndex(7));
  EXPECT_EQ(slots.lineage, summary().lineage);
  EXPECT_EQ(slots.end, id(7, 3));
}

TEST_F(LogLineageTest, OutlivesTheDiscardedEntries) {
  const LogSummary before = summary();
  const Lineage base = lineage_.up_to(id(3, 2));
  log_.entries.erase(log_.entries.begin(), log_.entries.find(LogIndex(4)));
  lineage_.reset(base, id(3, 2));
  EXPECT_FALSE(lineage_.on_commit(LogIndex(3)));
  EXPECT_EQ(summary(), before);
}

TEST_F(LogLineageTest, ARangeKeepsFewerRunsThanOtherGroups) {
  for (std::uint64_t term = 6; term <= 300; ++term) {
    append({term});
  }
  LogLineage range(kFirstRangeGroup, node_, true);
  lineage_.on_min_match(LogIndex(300));
  range.on_min_match(LogIndex(300));
  EXPECT_EQ(lineage_.up_to(id(300, 300)).runs.size(), 256U);
  EXPECT_EQ(range.up_to(id(300, 300)).runs.size(), 32U);
}

TEST_F(LogLineageTest, KeepsTheRunOfAnAbsentMemberUntilItHasCaughtUp) {
  for (std::uint64_t term = 6; term <= 300; ++term) {
    append({term});
  }
  LogLineage range(kFirstRangeGroup, node_, true);
  range.on_min_match(LogIndex(100));
  const Lineage kept = range.up_to(id(300, 300));
  EXPECT_EQ(kept.runs.size(), 96U);
  for (const std::uint64_t index : {1U, 3U, 71U, 100U, 132U, 269U}) {
    EXPECT_TRUE(kept.covers(LogIndex(index))) << index;
  }

  LogLineage restarted(kFirstRangeGroup, node_, true);
  restarted.reset(kept, id(300, 300));
  EXPECT_EQ(restarted.up_to(id(300, 300)), kept);
  restarted.on_min_match(LogIndex(300));
  EXPECT_EQ(restarted.up_to(id(300, 300)).runs.size(), 32U);
}

TEST_F(LogLineageTest, KeepsTheRunOfAnAbsentMemberIfTheLogBeginsAmongTheForgottenRuns) {
  for (std::uint64_t term = 6; term <= 300; ++term) {
    append({term});
  }
  LogLineage range(kFirstRangeGroup, node_, true);
  range.on_min_match(LogIndex(100));
  ASSERT_FALSE(range.up_to(id(300, 300)).covers(LogIndex(250)));

  LogLineage restarted(kFirstRangeGroup, node_, true);
  restarted.reset(range.up_to(id(250, 250)), id(250, 250));
  EXPECT_TRUE(restarted.up_to(id(300, 300)).covers(LogIndex(100)));
}

TEST_F(LogLineageTest, ASnapshotHidesAForkIfItHasForgottenTheRunOfTheCommitIndex) {
  const auto hides_fork = [this](std::vector<Lineage::Run> runs) {
    return lineage_.hides_fork(summary(), {std::move(runs)});
  };
  EXPECT_TRUE(hides_fork({run(1, 1, 1), run(8, 9, 7)}));
  EXPECT_TRUE(hides_fork({run(1, 1, 1), run(2, 2, 2), run(8, 9, 7)}));
  EXPECT_TRUE(hides_fork({run(1, 1, 1), run(4, 9, 7)})) << "it has other entries after the commit index";
  EXPECT_FALSE(hides_fork({run(1, 1, 1), run(4, 9, 3)})) << "it has a later entry of this log";
  EXPECT_FALSE(hides_fork({run(3, 3, 4), run(8, 9, 7)})) << "it shows the fork";
  EXPECT_FALSE(hides_fork({run(1, 2, 1)})) << "it replaces nothing";
  EXPECT_TRUE(hides_fork({run(8, 9, 7)})) << "it has lost its beginning";
  EXPECT_FALSE(hides_fork({}));
  lineage_.on_damaged({{run(8, 8, 7)}});
  EXPECT_FALSE(hides_fork({run(8, 9, 7)})) << "it has an entry that damage has taken from this log";
}

TEST_F(LogLineageTest, TheCommitIndexOnlyRisesAndReportsANewTerm) {
  EXPECT_TRUE(lineage_.on_commit(LogIndex(4)));
  EXPECT_FALSE(lineage_.on_commit(LogIndex(5)));
  EXPECT_FALSE(lineage_.on_commit(LogIndex(1)));
  EXPECT_EQ(lineage_.committed(), LogIndex(5));
}

TEST_F(LogLineageTest, StoresEachCommitIndexOnceAndNotTooOften) {
  EXPECT_TRUE(lineage_.next_commit_note());
  lineage_.on_commit(LogIndex(4));
  EXPECT_FALSE(lineage_.next_commit_note());
  loop_.pass(std::chrono::milliseconds(2));
  const wal::LogOp note = lineage_.next_commit_note().value();
  loop_.pass(kElectionTimeout);
  EXPECT_FALSE(lineage_.next_commit_note());

  wal::RecoveredGroup recovered{.cells = {{note.key, note.blob}}};
  EXPECT_EQ(take_commit_note(recovered), id(4, 3));
  EXPECT_EQ(take_commit_note(recovered), EntryId());
}

TEST_F(LogLineageTest, AnotherTermIsAForkOnlyWhereBothHaveCommitted) {
  const LogSummary other{.lineage = {{run(4, 9, 4)}}, .committed = LogIndex(9)};
  EXPECT_EQ(fork_with(other), 0U);
  lineage_.on_commit(LogIndex(4));
  EXPECT_EQ(fork_with(other), 4U);
}

TEST_F(LogLineageTest, CommittedEntriesThatDamageHasTakenStillShowAFork) {
  lineage_.on_damaged({{run(6, 7, 4)}});
  EXPECT_EQ(fork_with({.lineage = {{run(6, 9, 4)}}, .committed = LogIndex(9)}), 0U);
  EXPECT_EQ(fork_with({.lineage = {{run(6, 9, 5)}}, .committed = LogIndex(5)}), 0U);
  EXPECT_EQ(fork_with({.lineage = {{run(6, 9, 5)}}, .committed = LogIndex(6)}), 6U);

  lineage_.on_damaged({{run(20, 20, 4)}});
  EXPECT_EQ(fork_with({.lineage = {{run(6, 9, 4)}}, .committed = LogIndex(9)}), 0U);
  EXPECT_EQ(fork_with({.lineage = {{run(21, 22, 5)}}, .committed = LogIndex(22)}), 0U);
  EXPECT_EQ(fork_with({.lineage = {{run(6, 9, 5)}}, .committed = LogIndex(9)}), 6U) << "its history is shorter";
}

TEST_F(LogLineageTest, APeerThatServedAfterARollbackMustShowThatItHasAllEntries) {
  LogSummary other{.lineage = {{run(4, 9, 3)}}, .committed = LogIndex(9), .has_served_unaware = true};
  EXPECT_EQ(fork_with(other), 0U);
  other.lineage = {{run(4, 9, 4)}};
  EXPECT_EQ(fork_with(other), 4U) << "the entry may have been committed";
  other.lineage = {{run(8, 9, 4)}};
  EXPECT_EQ(fork_with(other), 5U) << "its lineage begins too late";
}

TEST_F(LogLineageTest, TheSameIdWithAnotherPayloadIsAFork) {
  EXPECT_EQ(fork_with({.lineage = {{run(4, 5, 3)}}, .last_checksum = codec::crc32c("other")}), 5U);
  EXPECT_EQ(fork_with({.lineage = {{run(4, 5, 3)}}, .last_checksum = codec::crc32c("own")}), 0U);
  EXPECT_EQ(fork_with({.lineage = {{run(4, 5, 3)}}}), 0U) << "the checksum is not known";
  EXPECT_EQ(fork_with({.lineage = {{run(4, 5, 4)}}, .last_checksum = codec::crc32c("other")}), 0U);

  EXPECT_EQ(fork_in_received(put(5, 3, "other")), 5U);
  EXPECT_EQ(fork_in_received(put(5, 3, "own")), 0U);
  EXPECT_EQ(fork_in_received(put(5, 4, "other")), 0U);
  EXPECT_EQ(fork_in_received(put(6, 3, "other")), 0U);
  EXPECT_EQ(fork_in_received(put(1, 1, "other")), 0U) << "each member of a restored cluster writes term 1 itself";
}

TEST_F(LogLineageTest, OverwritingACommittedEntryIsAFork) {
  EXPECT_EQ(fork_in_write(put(3, 4, "other")), 3U);
  EXPECT_EQ(fork_in_write(put(3, 2, "own")), 0U);
  EXPECT_EQ(fork_in_write(put(4, 4, "other")), 0U);
  EXPECT_EQ(fork_in_write(consensus::TruncateFrom{LogIndex(3)}), 3U);
  EXPECT_EQ(fork_in_write(consensus::TruncateFrom{LogIndex(4)}), 0U);
}

}  // namespace
}  // namespace quorate::group
