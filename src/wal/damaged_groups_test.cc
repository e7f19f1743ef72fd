#include "wal/damaged_groups.h"

#include <gtest/gtest.h>

#include "wal/segment_liveness.h"

namespace quorate::wal {
namespace {

constexpr GroupId kGroup(1);

LogOp put(std::uint64_t index) {
  return {.kind = LogOp::Kind::put, .entry = {.id = {LogIndex(index), Term(1)}, .kind = 1, .payload = {}}};
}
LogOp op(LogOp::Kind kind, std::uint64_t index) {
  return {.kind = kind, .entry = {.id = {LogIndex(index), Term(1)}}, .generation = Generation(1)};
}

class LogDamageTest : public testing::Test {
 protected:
  void SetUp() override { liveness_.open_segment(1); }
  /// Writes these operations as one frame.
  void apply(std::vector<LogOp> ops) {
    const std::vector<std::uint32_t> checksums(ops.size());
    index_.apply(kGroup, ops, liveness_.new_frame(), checksums);
  }
  [[nodiscard]] bool is_lost() { return damage_.recovered_groups(index_).front().log_lost; }

  Liveness liveness_;
  LogTable index_{liveness_, 1 << 20};
  LogDamage damage_;
};

/// The log is cut below an entry of the lost frame. Its base and all its entries were written after that frame.
TEST_F(LogDamageTest, AnEntryInALostFrameCountsAsLostAlthoughAllOthersAreNewer) {  // C-02
  apply({put(1)});
  damage_.on_lost(liveness_.last_serial() + 1);  // the lost frame had entry 2
  apply({put(3)});
  apply({op(LogOp::Kind::discard_below, 1)});
  EXPECT_TRUE(is_lost());
}

TEST_F(LogDamageTest, ALostFrameBeforeAResetIsNoLoss) {
  apply({put(1)});
  damage_.on_lost(liveness_.last_serial() + 1);
  apply({op(LogOp::Kind::reset_to, 4)});
  apply({put(5)});
  EXPECT_FALSE(is_lost());
  apply({op(LogOp::Kind::discard_below, 5)});
  EXPECT_FALSE(is_lost());
}

/// The log had moved an old entry after a new one, and recovery begins between the entry's two copies.
TEST_F(LogDamageTest, AnOldEntryFarBelowTheOthersIsLostOnlyIfItIsNeeded) {
  constexpr std::uint64_t kFar = 50'000'000;
  apply({put(kFar)});
  apply({put(1)});
  EXPECT_TRUE(is_lost());
  apply({op(LogOp::Kind::discard_below, kFar - 1)});
  EXPECT_FALSE(is_lost());
  EXPECT_EQ(index_.recovered().front().entries.size(), 1U);
}

TEST_F(LogDamageTest, AGroupThatBeginsAgainHasLostNothing) {
  apply({put(1)});
  apply({put(50'000'000)});
  EXPECT_TRUE(is_lost());
  apply({op(LogOp::Kind::reset_to, 0)});
  apply({put(1)});
  EXPECT_FALSE(is_lost());
}

TEST_F(LogDamageTest, AnOldEntryBelowALongTailIsKept) {
  apply({put(2'000'000)});
  apply({put(1)});
  EXPECT_FALSE(is_lost());
  EXPECT_EQ(index_.recovered().front().entries.size(), 2U);
}

}  // namespace
}  // namespace quorate::wal
