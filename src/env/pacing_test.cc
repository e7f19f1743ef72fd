#include "env/pacing.h"

#include <array>

#include <gtest/gtest.h>

namespace quorate::env {
namespace {

using namespace std::chrono_literals;
using enum BackgroundWork;

constexpr std::array kAllWork = {history_compaction, file_compaction, flush, upkeep, scan, transfer, repair};
constexpr Headroom kOverloaded{.has_clients = true, .cores = 4};
constexpr Headroom kHalfIdle{.has_clients = true, .cores = 4, .idle_cores = 1.5, .idle_loop = 0.5};

TEST(Pacing, WorkGetsHalfOfTheIdleCpu) { EXPECT_EQ(share_of(file_compaction, kHalfIdle), 0.75); }

TEST(Pacing, IdleCoresDoNotHelpWorkOnTheLoop) {
  EXPECT_EQ(share_of(history_compaction, kHalfIdle), 0.25);
  EXPECT_EQ(share_of(transfer, {.has_clients = true, .cores = 64, .idle_cores = 60, .idle_loop = 0.125}), 0.25);
}

TEST(Pacing, AllWorkHasAFloorUnderOverload) {
  for (const BackgroundWork work : kAllWork) {
    EXPECT_GE(share_of(work, kOverloaded), kMinShare);
    EXPECT_LE(share_of(work, kOverloaded), 0.5);
  }
}

TEST(Pacing, TheFloorShrinksWithACpuLimit) {
  EXPECT_EQ(share_of(file_compaction, {.has_clients = true, .cores = 0.25}), kMinShare / 4);
}

TEST(Pacing, ANodeWithoutClientsPacesNothing) {
  for (const BackgroundWork work : kAllWork) {
    EXPECT_EQ(share_of(work, {.has_time_slot = false}), kFullSpeed);
  }
}

TEST(Pacing, ABacklogRaisesTheFloorUpToFullSpeed) {
  EXPECT_EQ(share_of(file_compaction, kOverloaded, -1), kMinShare);
  EXPECT_EQ(share_of(file_compaction, kOverloaded, 0.75), 0.75);
  EXPECT_EQ(share_of(file_compaction, kOverloaded, 1), kFullSpeed);
}

TEST(Pacing, AFillingDiskComesFirst) {
  Headroom headroom = kOverloaded;
  headroom.lacks_space = true;
  headroom.has_time_slot = false;
  EXPECT_EQ(share_of(history_compaction, headroom), kFullSpeed);
  EXPECT_EQ(share_of(file_compaction, headroom), kFullSpeed);
  EXPECT_EQ(share_of(flush, headroom), kFullSpeed);
  EXPECT_EQ(share_of(scan, headroom), kFullSpeed);
  EXPECT_EQ(share_of(upkeep, headroom), kMinShare);
}

TEST(Pacing, AGroupWithoutRedundancyComesBeforeOtherWork) {
  EXPECT_EQ(share_of(repair, kOverloaded), 4 * share_of(transfer, kOverloaded));
}

TEST(Pacing, OnlyWorkThatCanBePostponedWaitsForItsTimeSlot) {
  Headroom headroom = kHalfIdle;
  headroom.has_time_slot = false;
  for (const BackgroundWork work : kAllWork) {
    const bool can_wait = work == history_compaction || work == file_compaction || work == upkeep;
    EXPECT_EQ(share_of(work, headroom), can_wait ? kMinShare : share_of(work, kHalfIdle));
  }
}

TEST(Pacing, APauseKeepsAThreadAtItsShare) {
  EXPECT_EQ(pause_after(1ms, 0.25), 3ms);
  EXPECT_EQ(pause_after(1ms, 2), 0ms);
  EXPECT_EQ(pause_after(1ms, kFullSpeed), 0ms);
  EXPECT_EQ(pause_after(10s, kMinShare), 500ms);
}

TEST(Pacing, OnlyAMinorityHasItsTimeSlotAndNoMemberWaitsLong) {
  for (std::size_t members = 1; members <= 12; ++members) {
    std::array<std::int64_t, 12> last_slot_s{};
    for (std::int64_t second = 0; second < 100; ++second) {
      std::size_t working = 0;
      for (std::size_t rank = 0; rank < members; ++rank) {
        if (has_time_slot(rank, members, WallTime{1000 * second})) {
          ++working;
          last_slot_s[rank] = second;
        }
        EXPECT_LE(second - last_slot_s[rank], 20) << members;
      }
      EXPECT_TRUE(working == 1 || (members > 5 && 2 * working < members)) << members;
    }
  }
}

}  // namespace
}  // namespace quorate::env
