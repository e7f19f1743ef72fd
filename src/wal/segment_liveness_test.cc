#include "wal/segment_liveness.h"

#include <gtest/gtest.h>

namespace quorate::wal {
namespace {

/// Segments 11 to 13 have the frames 1 to 3. Each frame has one record.
class SegmentLiveness : public ::testing::Test {
 protected:
  SegmentLiveness() {
    for (std::uint64_t frame = 1; frame <= 3; ++frame) {
      liveness_.add(liveness_.new_frame(), 1);
    }
    for (std::uint64_t frame = 1; frame <= 3; ++frame) {
      liveness_.open_segment(10 + frame);
      liveness_.append_up_to(frame);
    }
  }
  Liveness liveness_;
};

TEST_F(SegmentLiveness, ASegmentIsNeededWhileItOrAnOlderOneHasARecord) {
  liveness_.remove(2, 1);
  EXPECT_EQ(liveness_.first_needed(), 11U);
  liveness_.remove(1, 1);
  EXPECT_EQ(liveness_.first_needed(), 13U);
}

TEST_F(SegmentLiveness, AFrameCountsOnceItIsAppended) {
  liveness_.add(liveness_.new_frame(), 1);
  EXPECT_EQ(liveness_.live_records(), 3U);
  liveness_.append_up_to(99);
  EXPECT_EQ(liveness_.live_records(), 4U);
}

TEST_F(SegmentLiveness, ARecordMayOutliveItsSegment) {
  liveness_.drop_below(12);
  liveness_.remove(1, 1);
  EXPECT_EQ(liveness_.segment_of(1), 0U);
  EXPECT_EQ(liveness_.segment_of(2), 12U);
  EXPECT_EQ(liveness_.live_records(), 2U);
}

TEST_F(SegmentLiveness, TheNewestSegmentIsNeverDropped) {
  liveness_.drop_below(99);
  EXPECT_EQ(liveness_.segment_of(3), 13U);
}

}  // namespace
}  // namespace quorate::wal
