#include "group/repair/damage_assessment.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

using consensus::Loss;
using wal::LogOp;
using wal::RecoveredGroup;

EntryId id(std::uint64_t index) { return {LogIndex(index), Term(2)}; }

consensus::Membership members_at_13() {
  return {.voters = {NodeId(1), NodeId(4)}, .outgoing_voters = {}, .learners = {}};
}

/// A log with the entries 11 to 16; 13 is a configuration.
RecoveredGroup some_log() {
  RecoveredGroup group{.group = GroupId(7), .state = Buffer::copy_of("term 2"), .discarded = {LogIndex(10), Term(1)}};
  group.discarded_blob = Buffer::copy_of("members at 10");
  for (std::uint64_t i = 11; i <= 16; ++i) {
    const auto kind = i == 13 ? consensus::EntryKind::configuration : consensus::EntryKind::command;
    const Buffer payload = i == 13 ? consensus::encode_configuration({.membership = members_at_13(), .member_urls = {}})
                                   : Buffer::copy_of("entry " + std::to_string(i));
    group.entries.push_back({id(i), static_cast<std::uint8_t>(kind), payload});
  }
  return group;
}

std::vector<LogOp::Kind> kinds(const LogRepair& repair_log) {
  std::vector<LogOp::Kind> kinds;
  for (const LogOp& op : repair_log.ops) {
    kinds.push_back(op.kind);
  }
  return kinds;
}

/// The loss that the next process reads, after the frame was written.
Loss reread(const LogRepair& written) {
  RecoveredGroup group = some_log();
  group.cells.emplace_back(Buffer(), written.ops.back().blob);
  const LogRepair again = repair_log(group, LogIndex(10), false);
  EXPECT_TRUE(group.cells.empty()) << "a core knows nothing of it";
  EXPECT_TRUE(again.ops.empty());
  return again.loss;
}

TEST(LogRepair, AnUndamagedLogIsNotChanged) {
  RecoveredGroup group = some_log();
  const LogRepair repair = repair_log(group, LogIndex(12), false);
  EXPECT_EQ(repair.loss, Loss());
  EXPECT_TRUE(repair.ops.empty());
  EXPECT_EQ(group.entries.size(), 6U);
}

TEST(LogRepair, DamagedEntriesInTheRecordsAreNoLoss) {
  RecoveredGroup group = some_log();
  group.unreadable = {LogIndex(12)};
  const LogRepair repair = repair_log(group, LogIndex(14), false);
  EXPECT_EQ(repair.loss, Loss()) << "nothing is lost";
  EXPECT_EQ(kinds(repair), (std::vector{LogOp::Kind::discard_below, LogOp::Kind::set_cell}));
  EXPECT_EQ(group.discarded, id(14));
  EXPECT_EQ(consensus::decode_membership(group.discarded_blob.view()), members_at_13()) << "the membership there";
  EXPECT_EQ(group.entries.front().id, id(15));
}

TEST(LogRepair, APayloadBehindTheRecordsEndsTheLog) {
  RecoveredGroup group = some_log();
  group.unreadable = {LogIndex(15)};
  const LogRepair repair = repair_log(group, LogIndex(12), false);
  EXPECT_EQ(repair.loss, (Loss{Loss::Kind::tail, id(16)}));
  EXPECT_EQ(kinds(repair), (std::vector{LogOp::Kind::truncate_from, LogOp::Kind::set_cell}));
  EXPECT_EQ(repair.ops[0].entry.id.index, LogIndex(15));
  EXPECT_EQ(group.entries.back().id, id(14));
  EXPECT_EQ(reread(repair), repair.loss);
}

TEST(LogRepair, WithoutItsRecordsADiscardedLogIsUseless) {
  RecoveredGroup group = some_log();
  LogRepair repair = repair_log(group, LogIndex(), true);
  EXPECT_TRUE(repair.starts_uninitialized);
  EXPECT_EQ(repair.loss, (Loss{Loss::Kind::tail, id(16)})) << "it votes for no candidate with a shorter log";
  reset_to_uninitialized(group, repair, Generation(5));
  EXPECT_EQ(repair.ops[1].blob.view(), "term 2") << "term and vote are whole";
  group = some_log();
  group.discarded = {};
  EXPECT_EQ(repair_log(group, LogIndex(), true).loss, Loss()) << "the log has everything: it is executed again";
}

TEST(LogRepair, AnUnreadableMembershipMeansAnEmptyReplica) {
  RecoveredGroup group = some_log();
  group.unreadable = {LogIndex(13)};
  LogRepair repair = repair_log(group, LogIndex(14), false);
  EXPECT_TRUE(repair.starts_uninitialized);
  EXPECT_EQ(repair.loss, (Loss{Loss::Kind::tail, id(16)}));
  reset_to_uninitialized(group, repair, Generation(5));
  EXPECT_EQ(kinds(repair), (std::vector{LogOp::Kind::reset_to, LogOp::Kind::set_state, LogOp::Kind::set_cell}));
  EXPECT_EQ(repair.ops[0].generation, Generation(5));
  EXPECT_EQ(repair.ops[1].blob.view(), "term 2") << "term and vote are whole";
  EXPECT_TRUE(group.entries.empty());
  EXPECT_TRUE(group.discarded.index.is_none());
  EXPECT_EQ(reread(repair), repair.loss);
}

TEST(LogRepair, LostFramesMeanThatAllPromisesAreLost) {
  RecoveredGroup group = some_log();
  group.entries.clear();
  group.log_lost = true;
  group.state_lost = true;
  group.lost_end = id(16);
  const LogRepair repair = repair_log(group, LogIndex(12), false);
  EXPECT_TRUE(repair.starts_uninitialized);
  EXPECT_EQ(repair.loss, (Loss{Loss::Kind::promises, id(16)}));
}

/// A damaged tail looks like one that was never written. But entries that are in the records were confirmed.
TEST(LogRepair, RecordsAheadOfTheLogShowThatItsEndIsLost) {
  RecoveredGroup group = some_log();
  const LogRepair repair = repair_log(group, LogIndex(18), false);
  EXPECT_TRUE(repair.starts_uninitialized);
  EXPECT_EQ(repair.loss, (Loss{Loss::Kind::promises, {LogIndex(18), id(16).term}}));
}

/// In protocols with gaps, later slots may be there although the end of the log was lost. The simulator found it on
/// 2026-12-24.
TEST(LogRepair, RecordsAheadOfAGapShowThatEntriesAreLost) {
  RecoveredGroup group = some_log();
  group.entries.erase(group.entries.begin() + 2, group.entries.begin() + 4);  // 13 and 14
  RecoveredGroup same = group;
  EXPECT_FALSE(repair_log(same, LogIndex(12), false).starts_uninitialized)
      << "a gap behind the records is normal there";
  const LogRepair repair = repair_log(group, LogIndex(14), false);
  EXPECT_TRUE(repair.starts_uninitialized);
  EXPECT_EQ(repair.loss, (Loss{.kind = Loss::Kind::promises, .end = id(16)}));
}

TEST(LogRepair, AStateThatMayBeOutOfDateMeansLostPromises) {
  RecoveredGroup group = some_log();
  group.state_lost = true;
  const LogRepair repair = repair_log(group, LogIndex(12), false);
  EXPECT_FALSE(repair.starts_uninitialized);
  EXPECT_EQ(repair.loss, (Loss{Loss::Kind::promises, id(16)}));
  EXPECT_EQ(kinds(repair), (std::vector{LogOp::Kind::set_state, LogOp::Kind::set_cell}));
  EXPECT_EQ(group.entries.size(), 6U);
}

TEST(LogRepair, AnUnreadableRecordOfALossCountsAsTheGreatestLoss) {
  RecoveredGroup group = some_log();
  group.cells.emplace_back(Buffer(), Buffer::copy_of("?"));
  EXPECT_EQ(repair_log(group, LogIndex(12), false).loss.kind, Loss::Kind::promises);
  RecoveredGroup unknown_kind = some_log();
  unknown_kind.cells.emplace_back(Buffer(), Buffer::copy_of("\x01\x7f\x10\x02"));  // version, kind, index, term
  EXPECT_EQ(repair_log(unknown_kind, LogIndex(12), false).loss.kind, Loss::Kind::promises);
  RecoveredGroup repaired = some_log();
  repaired.cells.emplace_back(Buffer(), loss_repaired_frame().front().blob);
  EXPECT_EQ(repair_log(repaired, LogIndex(12), false).loss, Loss());
}

TEST(LogRepair, ASecondLossDoesNotReduceTheFirst) {
  RecoveredGroup first = some_log();
  first.state_lost = true;
  const LogRepair forgot = repair_log(first, LogIndex(12), false);
  RecoveredGroup second = some_log();
  second.cells.emplace_back(Buffer(), forgot.ops.back().blob);
  second.unreadable = {LogIndex(16)};
  EXPECT_EQ(repair_log(second, LogIndex(12), false).loss.kind, Loss::Kind::promises);
}

}  // namespace
}  // namespace quorate::group
