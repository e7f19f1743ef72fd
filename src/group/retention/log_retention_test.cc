#include "group/retention/log_retention.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

TEST(LogRetention, LimitsEachReaderByAgeSizeAndSpace) {
  using enum LogHold::Reader;
  constexpr std::uint64_t kAny = UINT64_MAX;
  const RetentionLimits limits{.max_absence = Duration(60),
                               .share = {100, 2000},
                               .tail_bytes = 10,
                               .min_snapshot_cost_bytes = 40,
                               .absent_follower_entries = 500};
  const struct {
    const char* description;
    LogHold::Reader reader;
    int absence;
    LogUsage usage;
    std::uint64_t snapshot_bytes;
    LogSize retained;
  } rows[] = {
      {"the log is cheaper up to twice the snapshot's size", absent_follower, 59, {}, 2700, {500, 5400}},
      {"no snapshot is free", absent_follower, 59, {}, 1, {500, 40}},
      {"a snapshot would leave a gap", backup, 59, {}, 1, {kAny, kAny}},
      {"too old", absent_follower, 60, {}, 2700, {500, 10}},
      {"too old", backup, 60, {}, 2700, {kAny, 10}},
      {"low space", absent_follower, 0, {.has_low_space = true}, 2700, {500, 10}},
      {"low space", backup, 0, {.has_low_space = true}, 2700, {kAny, 10}},
      {"a snapshot would need more space", connected_follower, 0, {.has_low_space = true}, 1, {kAny, kAny}},
      {"full", connected_follower, 0, {.is_full = true}, 2700, {100, 2000}},
      {"a large snapshot takes long", connected_follower, 0, {.is_full = true}, 250 << 10, {250, 2000}},
      {"but memory is bounded", connected_follower, 0, {.is_full = true}, 900 << 10, {300, 2000}},
      {"full", absent_follower, 0, {.is_full = true}, 2700, {100, 2000}},
      {"full", backup, 0, {.is_full = true}, 2700, {100, 2000}},
  };
  for (const auto& row : rows) {
    const LogHold hold{.reader = row.reader, .absence = Duration(row.absence)};
    EXPECT_EQ(retained_for(hold, limits, row.usage, row.snapshot_bytes), row.retained) << row.description;
  }
}

}  // namespace
}  // namespace quorate::group
