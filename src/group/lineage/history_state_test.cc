#include "group/lineage/history_state.h"

#include <set>
#include <utility>

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

class HistoryStateTest : public testing::Test {
 protected:
  using enum HistoryStage;
  static constexpr NodeId kN2{2}, kN3{3};

  HistoryStage after(const HistoryInput& input) {
    state_ = next_state(state_, input);
    return stage_of(state_);
  }
  HistoryStage after_restart(bool is_forced = false) {
    store_history_state(state_, disk_);
    state_ = load_history_state(disk_, is_forced);
    return stage_of(state_);
  }

  HistoryState state_;
  peer::DiskState disk_;
};

TEST_F(HistoryStateTest, ARollbackEndsWhenItsRepairIsDurable) {
  EXPECT_EQ(after(RollbackProved{kN2}), rolled_back);
  EXPECT_EQ(after(LogSynced{5}), rolled_back);
  EXPECT_EQ(after(GroupsRepaired{7}), syncing);
  EXPECT_EQ(after(LogSynced{6}), syncing);
  EXPECT_EQ(after(GroupsRepaired{9}), syncing) << "later writes do not prolong the repair";
  EXPECT_EQ(after(LogSynced{7}), sound);
  EXPECT_EQ(after_restart(), sound);
}

TEST_F(HistoryStateTest, ANewProverOrARestartInterruptsTheSync) {
  state_ = SyncingDisk{{.provers = {kN2}}, 7};
  EXPECT_EQ(after(RollbackProved{kN2}), syncing);
  EXPECT_EQ(after(RollbackProved{kN3}), rolled_back);
  EXPECT_EQ(after(GroupsRepaired{8}), syncing);
  EXPECT_EQ(after_restart(), rolled_back);
}

TEST_F(HistoryStateTest, ARollbackEndsWhenAllProversHaveDiverged) {
  const RepairReasons reasons{.provers = {kN2, kN3}};
  for (const HistoryState& first : std::vector<HistoryState>{RolledBackDisk{reasons}, SyncingDisk{reasons, 7}}) {
    state_ = first;
    EXPECT_EQ(after(PeerDiverged{kN2}), stage_of(first));
    EXPECT_EQ(after(PeerDiverged{kN3}), sound);
  }
}

TEST_F(HistoryStateTest, LostFramesAreRepairedEvenIfTheProverHasDiverged) {
  state_ = RebuildingDisk();
  EXPECT_EQ(after(RollbackProved{kN2}), rolled_back);
  EXPECT_EQ(after_restart(), rolled_back);
  EXPECT_EQ(after(PeerDiverged{kN2}), rebuilding);
}

TEST_F(HistoryStateTest, OnlyAnOperatorEndsAQuarantine) {
  state_ = RolledBackDisk{{.provers = {kN2}, .may_lack_groups = true}};
  EXPECT_EQ(after(Outvoted()), quarantined);
  EXPECT_EQ(after_restart(), quarantined);
  EXPECT_EQ(reasons_of(state_).provers, std::vector{kN2});
  EXPECT_EQ(after_restart(/*is_forced=*/true), rebuilding);
  EXPECT_EQ(after_restart(), rebuilding);
}

TEST_F(HistoryStateTest, KeepsNoMoreProversThanTheFileCanHold) {
  for (std::uint64_t node = 1; node <= peer::DiskState::kMaxProvers + 1; ++node) {
    after(RollbackProved{NodeId(node)});
  }
  EXPECT_EQ(reasons_of(state_).provers.size(), peer::DiskState::kMaxProvers);
}

TEST_F(HistoryStateTest, TheInputsTakeExactlyTheLegalTransitions) {
  const HistoryInput inputs[] = {RollbackProved{kN2}, PeerDiverged{kN2}, GroupsRepaired{1}, LogSynced{1}, Outvoted()};
  std::vector<HistoryState> states{SoundDisk(), RebuildingDisk()};
  std::set<std::pair<HistoryStage, HistoryStage>> taken;
  for (int step = 0; step < 3; ++step) {
    for (const HistoryState& state : std::exchange(states, {})) {
      for (const HistoryInput& input : inputs) {
        states.push_back(next_state(state, input));
        taken.emplace(stage_of(state), stage_of(states.back()));
      }
    }
  }
  const HistoryStage stages[] = {sound, rebuilding, rolled_back, syncing, quarantined};
  for (const HistoryStage from : stages) {
    for (const HistoryStage to : stages) {
      EXPECT_EQ(is_legal_transition(from, to), from != to && taken.contains({from, to}));
    }
  }
}

}  // namespace
}  // namespace quorate::group
