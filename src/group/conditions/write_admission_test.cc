#include "group/conditions/write_admission.h"

#include <map>

#include <gtest/gtest.h>

#include "group/range_groups.h"

namespace quorate::group {
namespace {

/// Node 1 of three voters. Node 2 leads.
class WriteAdmissionTest : public ::testing::Test {
 protected:
  using enum Pressure;
  static constexpr std::uint64_t kReserve = 32'000'000;
  static constexpr std::uint64_t kRation = kReserve / 32;
  static constexpr std::uint64_t kLarge = kRation / 4;
  static constexpr std::uint64_t kMemoryLimit = 100'000'000;
  static constexpr GroupId kRange{(1ULL << 32) + 1};

  WriteAdmissionTest() { set_disks(none, none, none); }

  static DiskState disk_at(Pressure pressure) {
    const std::uint64_t percent[] = {200, 90, 50, 30, 15, 5};
    return disk_state_of({kReserve / 100 * percent[static_cast<int>(pressure)], 8 * kReserve}, kReserve, none);
  }
  NodeCondition& node(std::uint64_t number) { return nodes[NodeId(number)]; }
  void set_disks(Pressure own, Pressure leader, Pressure third) {
    node(1).disk = disk_at(own);
    node(2).disk = disk_at(leader);
    node(3).disk = disk_at(third);
    admission.update(kRation, memory);
  }
  void set_memory(std::uint64_t bytes) {
    memory = {.pressure = memory_pressure_of(bytes, kMemoryLimit, none), .used = bytes, .limit = kMemoryLimit};
    node(1).memory_pressure = memory.pressure;
    admission.update(kRation, memory);
  }
  void tick(std::uint64_t count) {
    for (; count > 0; --count) {
      admission.tick();
    }
  }
  [[nodiscard]] WriteAdmission::Group group_of(GroupId id = GroupId(1)) const { return {id, members, NodeId(2)}; }
  /// How many writes are admitted in a row, up to 100.
  int writes(WriteKind kind, GroupId id = GroupId(1), std::uint64_t bytes = kLarge) {
    int count = 0;
    while (count < 100 && admission.admit_write(group_of(id), kind, bytes)) {
      ++count;
    }
    return count;
  }
  int messages(WriteAdmission::Data data = {.bytes = kLarge}, GroupId id = GroupId(1)) {
    int count = 0;
    while (count < 100 && admission.admit_data(group_of(id), data)) {
      ++count;
    }
    return count;
  }
  WriteAdmission::FindCondition finder() {
    return [this](NodeId id) { return nodes.contains(id) ? &nodes.at(id) : nullptr; };
  }

  std::map<NodeId, NodeCondition> nodes;
  Occupancy memory;
  consensus::Membership members{.voters = {NodeId(1), NodeId(2), NodeId(3)}};
  WriteAdmission admission{NodeId(1), 0, finder()};
};

TEST_F(WriteAdmissionTest, AWriteGetsTheMildestVerdictOfAQuorum) {
  set_disks(depleted, none, none);
  EXPECT_EQ(writes(WriteKind::growth), 100);
  set_disks(none, full, none);
  EXPECT_EQ(writes(WriteKind::growth), 100);
  set_disks(none, almost_full, depleted);
  EXPECT_EQ(writes(WriteKind::growth), 4);
  set_disks(almost_full, full, none);
  EXPECT_EQ(writes(WriteKind::growth, GroupId(3)), 4);
  EXPECT_TRUE(admission.admit_write({GroupId(4), members}, WriteKind::growth, 1)) << "there is no leader";
  set_disks(none, full, full);
  EXPECT_EQ(writes(WriteKind::growth, GroupId(2)), 0);
  nodes.erase(NodeId(3));
  EXPECT_EQ(writes(WriteKind::growth, GroupId(2)), 0);
  nodes.erase(NodeId(2));
  EXPECT_EQ(writes(WriteKind::growth), 100) << "without a quorum, the write times out";
}

TEST_F(WriteAdmissionTest, AnExhaustedLeaderRefusesAlone) {
  set_disks(none, exhausted, none);
  EXPECT_EQ(writes(WriteKind::growth), 0);
  EXPECT_EQ(writes(WriteKind::rewrite), 0);
}

TEST_F(WriteAdmissionTest, ALargerWriteQuorumCountsExceptForRanges) {
  static_assert(is_range(kRange));
  set_disks(none, none, full);
  WriteAdmission of_three(NodeId(1), 3, finder());
  EXPECT_FALSE(of_three.admit_write(group_of(), WriteKind::growth, 1));
  EXPECT_TRUE(of_three.admit_write(group_of(kRange), WriteKind::growth, 1));
}

TEST_F(WriteAdmissionTest, ARefusalNamesTheResource) {
  const auto reason = [this] { return admission.admit_write(group_of(), WriteKind::growth, 1).error(); };
  node(2).inode_pressure = node(3).inode_pressure = full;
  EXPECT_EQ(reason(), (Shortage{Resource::inodes, full}));
  node(2).inode_pressure = none;
  node(2).memory_pressure = full;
  node(3).inode_pressure = exhausted;
  EXPECT_EQ(reason(), (Shortage{Resource::memory, full})) << "it is nearer to having a quorum";
  node(2).memory_pressure = none;
  node(1).inode_pressure = exhausted;
  node(3) = {.memory_pressure = full};
  EXPECT_EQ(reason(), (Shortage{Resource::memory, full}));
  node(1).inode_pressure = full;
  EXPECT_EQ(reason(), (Shortage{Resource::inodes, full})) << "the first of equals";
}

TEST_F(WriteAdmissionTest, EachServiceHasARationThatOnlyAModestOneGetsAgain) {
  set_disks(almost_full, almost_full, almost_full);
  EXPECT_EQ(writes(WriteKind::growth, GroupId(1), kLarge - WriteAdmission::kOverheadOfAWriteBytes), 4);
  for (const GroupId modest : {GroupId(2), GroupId(3), kRange}) {
    EXPECT_TRUE(admission.admit_write(group_of(modest), WriteKind::growth, 3 * kLarge));
  }
  tick(WriteAdmission::kTicksOfAGrowthRation - 1);
  EXPECT_EQ(writes(WriteKind::growth, GroupId(3)), 1);
  tick(1);
  EXPECT_EQ(writes(WriteKind::growth), 0);
  EXPECT_EQ(writes(WriteKind::growth, GroupId(2)), 4);
  EXPECT_EQ(writes(WriteKind::growth, GroupId(kRange.value() + 1)), 1) << "the ranges of a key space share it";
}

TEST_F(WriteAdmissionTest, ARationIsNewOnceAQuorumHasHadSpace) {
  for (const GroupId id : {GroupId(1), kRange}) {
    set_disks(almost_full, almost_full, almost_full);
    EXPECT_EQ(writes(WriteKind::growth, id), 4);
    set_disks(almost_full, none, none);
    EXPECT_EQ(writes(WriteKind::growth, id), 100);
    set_disks(almost_full, almost_full, almost_full);
    EXPECT_EQ(writes(WriteKind::growth, id), id == kRange ? 0 : 4);
  }
  admission.update(std::nullopt, memory);
  set_disks(almost_full, almost_full, almost_full);
  EXPECT_EQ(writes(WriteKind::growth, kRange), 4);
}

TEST_F(WriteAdmissionTest, ARetriedWriteIsNeitherChargedNorRationed) {
  set_disks(almost_full, almost_full, almost_full);
  EXPECT_EQ(writes(WriteKind::admitted_growth), 100);
  EXPECT_EQ(writes(WriteKind::growth), 4);
  EXPECT_EQ(writes(WriteKind::admitted_growth), 100);
  EXPECT_EQ(writes(WriteKind::growth), 0);
}

TEST_F(WriteAdmissionTest, RewritesGetARationForEachTick) {
  set_disks(full, full, full);
  EXPECT_EQ(writes(WriteKind::rewrite), 1);
  EXPECT_EQ(writes(WriteKind::essential_rewrite), 4);
  tick(1);
  EXPECT_EQ(writes(WriteKind::rewrite), 1);
  set_disks(exhausted, exhausted, exhausted);
  EXPECT_EQ(writes(WriteKind::essential_rewrite), 1);
  set_disks(depleted, depleted, depleted);
  tick(1);
  EXPECT_EQ(writes(WriteKind::essential_rewrite, GroupId(1), WriteAdmission::kSmallWriteBytes + 1), 0);
  EXPECT_EQ(writes(WriteKind::essential_rewrite, GroupId(1), WriteAdmission::kSmallWriteBytes), 100);
  EXPECT_EQ(writes(WriteKind::rewrite, GroupId(1), 1), 0);
}

TEST_F(WriteAdmissionTest, TheFullestDiskSlowsRewritesUnlessAQuorumHasAmpleSpace) {
  set_disks(none, none, depleted);
  EXPECT_EQ(writes(WriteKind::rewrite), 100);
  set_disks(none, almost_full, almost_full);
  EXPECT_EQ(writes(WriteKind::rewrite), 100);
  set_disks(none, almost_full, depleted);
  EXPECT_EQ(writes(WriteKind::rewrite), 1);
  nodes.erase(NodeId(3));
  EXPECT_EQ(writes(WriteKind::rewrite), 100);
}

TEST_F(WriteAdmissionTest, AnExhaustedMemberTakesARationOfEachServicesData) {
  set_disks(full, none, none);
  EXPECT_EQ(messages(), 100);
  set_disks(exhausted, none, full);
  EXPECT_TRUE(admission.admit_data(group_of(), {.bytes = kLarge}));
  EXPECT_FALSE(admission.drops_data());
  tick(WriteAdmission::kTicksOfAGrowthRation);
  EXPECT_EQ(messages(), 3);
  EXPECT_EQ(messages({.bytes = kLarge, .is_snapshot = true}), 4);
  EXPECT_EQ(messages({.bytes = kLarge}, GroupId(2)), 4);
  set_disks(exhausted, none, none);
  EXPECT_TRUE(admission.drops_data());
  EXPECT_EQ(messages({.bytes = 1}), 0);
  set_disks(full, none, none);
  EXPECT_FALSE(admission.drops_data());
  set_disks(exhausted, none, none);
  EXPECT_EQ(messages(), 4);
  EXPECT_EQ(messages({.bytes = kLarge, .is_snapshot = true}), 4);
}

TEST_F(WriteAdmissionTest, AMemberThatTheQuorumNeedsTakesDataUntilItsDiskIsDepleted) {
  set_disks(critical, none, exhausted);
  EXPECT_EQ(messages(), 100);
  set_disks(depleted, none, exhausted);
  EXPECT_EQ(messages({.bytes = WriteAdmission::kSmallWriteBytes + 1}), 0);
  EXPECT_EQ(messages({.bytes = WriteAdmission::kSmallWriteBytes}), 100);
}

TEST_F(WriteAdmissionTest, AMemberWithoutMemoryTakesEntriesWhileItsDataDoesNotGrow) {
  constexpr std::uint64_t kStart = 140'000'000;
  set_memory(kStart);
  EXPECT_EQ(messages(), 100);
  set_memory(kStart + kRation - 1);
  EXPECT_EQ(messages({.bytes = kLarge, .unsynced_bytes = 1}), 0);
  EXPECT_TRUE(admission.drops_data());
  EXPECT_EQ(messages(), 100);
  EXPECT_FALSE(admission.drops_data());
  set_disks(exhausted, none, none);
  EXPECT_EQ(messages(), 0) << "a disk is used up by overwrites too";

  set_disks(none, none, none);
  set_memory(kStart + kRation);
  EXPECT_EQ(messages({.bytes = kLarge}, GroupId(2)), 4) << "a quiet service stays up to date";
  set_memory(kMemoryLimit);
  set_memory(2 * kStart);
  EXPECT_EQ(messages(), 100) << "the growth counts from the new shortage";
}

TEST_F(WriteAdmissionTest, AMemberWithoutMemoryTakesASnapshotOnceTheLeadersDataFits) {
  constexpr WriteAdmission::Data kChunk{.bytes = kLarge, .is_snapshot = true};
  set_memory(140'000'000);
  EXPECT_EQ(messages(kChunk), 4) << "the leader has not reported its data";
  node(2).data_memory_bytes = kMemoryLimit / 4 * 5 + 1;
  EXPECT_EQ(messages(kChunk), 0);
  node(2).data_memory_bytes = kMemoryLimit / 4 * 5;
  EXPECT_EQ(messages(kChunk), 100);
  EXPECT_FALSE(admission.admit_data({GroupId(1), members}, kChunk)) << "there is no leader";
}

TEST_F(WriteAdmissionTest, ALargeSnapshotMustLeaveSpace) {
  const auto is_kept = [this](Pressure pressure, std::uint64_t bytes = kReserve / 8 + 1) {
    return admission.missing_for_snapshot(group_of(), disk_at(pressure), bytes, 0) == 0;
  };
  EXPECT_TRUE(is_kept(almost_full));
  EXPECT_FALSE(is_kept(full));
  EXPECT_TRUE(is_kept(depleted, kReserve / 8));
  nodes.erase(NodeId(3));
  EXPECT_TRUE(is_kept(exhausted));
  EXPECT_FALSE(is_kept(critical));
}

}  // namespace
}  // namespace quorate::group
