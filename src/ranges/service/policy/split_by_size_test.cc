#include "ranges/service/policy/split_by_size.h"

#include <chrono>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(SplitBySize, ASmallChangeIsScannedAfterAPauseAndGrowthAtOnce) {
  using std::chrono::seconds;
  const Instant now = Instant() + seconds(100);
  const Instant not_before = now + seconds(60);
  SplitBySize split(8000, 1000, seconds(5));
  RangeState state;
  state.size_bytes = 4000;
  EXPECT_EQ(split.next_scan(state, now, not_before), Instant::max());
  state.changed_bytes = 600;
  EXPECT_EQ(split.next_scan(state, now, not_before), now + seconds(5));
  EXPECT_EQ(split.next_scan(state, now + seconds(1), not_before), now + seconds(5));
  state.size_bytes = 9000;
  state.changed_bytes = 5000;
  EXPECT_EQ(split.next_scan(state, now + seconds(2), not_before), now + seconds(2));
}

TEST(SplitBySize, ASmallRangeThatIsSteadilyOverwrittenCanAlwaysBeMerged) {
  constexpr std::uint64_t kMiB = 1U << 20;
  for (const bool estimate_grows : {false, true}) {  // it does in a raw key space
    SplitBySize split(96 * kMiB, 8 * kMiB, std::chrono::seconds(5));
    RangeState state;
    state.size_bytes = kMiB;
    int scans = 0;
    for (int second = 0; second < 100; ++second) {
      state.size_bytes += estimate_grows ? kMiB : 0;
      state.changed_bytes += kMiB;
      ASSERT_LE(state.size_bytes, 8 * kMiB) << "the limit of the command";
      ASSERT_LE(state.size_bytes + state.changed_bytes, 16 * kMiB) << "the limit of the seal";
      if (const Instant now = Instant() + std::chrono::seconds(second); split.next_scan(state, now, now) <= now) {
        ++scans;
        state.size_bytes = kMiB;
        state.changed_bytes = 0;
      }
    }
    EXPECT_EQ(scans, 20);
  }
}

TEST(SplitBySize, ScansForMergesAreRateLimitedAndSpareLargeRanges) {
  using std::chrono::seconds;
  const Instant now = Instant() + seconds(100);
  SplitBySize split(96U << 20, 8U << 20, seconds(5));
  RangeState state;
  state.size_bytes = state.changed_bytes = 50U << 20;  // as after an EraseRange
  EXPECT_EQ(split.next_scan(state, now, Instant::max()), now);
  EXPECT_EQ(split.next_scan(state, now, Instant::max()), now + seconds(1));
  EXPECT_FALSE(split.should_split(RangeId(1), {.measured = {.size_bytes = state.size_bytes}}));
  EXPECT_EQ(split.next_scan(state, now, Instant::max()), now + seconds(5));
}

TEST(SplitBySize, ARangeSplitsIfItIsTooLargeAndHasASplitKey) {
  SplitBySize split(8000, 1000, Duration());
  Measurement measurement{.measured = {.size_bytes = 8001}};
  EXPECT_FALSE(split.should_split(RangeId(1), measurement));
  measurement.split_keys.push_back(Buffer::copy_of("m"));
  EXPECT_TRUE(split.should_split(RangeId(1), measurement));
  measurement.measured.size_bytes = 8000;
  EXPECT_FALSE(split.should_split(RangeId(1), measurement));
}

}  // namespace
}  // namespace quorate::ranges
