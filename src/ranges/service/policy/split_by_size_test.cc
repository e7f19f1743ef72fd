#include "ranges/service/policy/split_by_size.h"

#include <chrono>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(SplitBySize, ASmallChangeIsScannedAfterAPauseAndGrowthAtOnce) {
  using std::chrono::seconds;
  const Instant now = Instant() + seconds(100);
  const Instant not_before = now + seconds(60);
  SplitBySize split(8000, seconds(5));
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

TEST(SplitBySize, ARangeSplitsIfItIsTooLargeAndHasASplitKey) {
  SplitBySize split(8000, Duration());
  Measurement measurement{.measured = {.size_bytes = 8001}};
  EXPECT_FALSE(split.should_split(RangeId(1), measurement));
  measurement.split_keys.push_back(Buffer::copy_of("m"));
  EXPECT_TRUE(split.should_split(RangeId(1), measurement));
  measurement.measured.size_bytes = 8000;
  EXPECT_FALSE(split.should_split(RangeId(1), measurement));
}

}  // namespace
}  // namespace quorate::ranges
