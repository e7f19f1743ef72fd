#include "group/conditions/disk_reserve.h"

#include <gtest/gtest.h>

#include "group/conditions/node_condition.h"
#include "group/host_config.h"

namespace quorate::group {
namespace {

TEST(DiskReserve, ALevelBeginsAtItsLimitAndEndsALittleAbove) {
  using enum DiskPressure;
  const auto pressure = [](std::uint64_t free, DiskPressure before) {
    return disk_state_of({free, 960}, {}, before).pressure;
  };
  EXPECT_EQ(pressure(240, none), none);
  EXPECT_EQ(pressure(239, none), almost_full);
  EXPECT_EQ(pressure(159, none), full);
  EXPECT_EQ(pressure(79, none), exhausted);
  EXPECT_EQ(pressure(109, exhausted), exhausted);
  EXPECT_EQ(pressure(110, exhausted), full);
  EXPECT_EQ(pressure(269, exhausted), almost_full);
  EXPECT_EQ(pressure(270, exhausted), none);
}

TEST(DiskReserve, ItsSizeIsLimitedAndCanBeSet) {
  EXPECT_EQ(disk_state_of({0, 1ULL << 40}, {}, {}).reserve_bytes, 2ULL << 30);
  EXPECT_EQ(disk_state_of({0, 1000}, 7, {}).reserve_bytes, 7U);
  EXPECT_EQ(disk_state_of({0, 1000}, 0, DiskPressure::full).pressure, DiskPressure::none);
  EXPECT_EQ(disk_state_of({}, 7, {}).pressure, DiskPressure::none) << "the space is unknown";
}

TEST(DiskReserve, SpaceIsLowWellBeforeWritesAreRefused) {
  EXPECT_FALSE(is_space_low(disk_state_of({375, 1000}, {}, {})));
  EXPECT_TRUE(is_space_low(disk_state_of({374, 1000}, {}, {})));
  EXPECT_TRUE(is_space_low(disk_state_of({124, 1000}, 0, {}))) << "also without a reserve";
  EXPECT_FALSE(is_space_low(disk_state_of({}, 7, {}))) << "the space is unknown";
}

TEST(DiskReserve, OnlyASmallDiskShrinksTheLog) {
  HostConfig config;
  fit_to_disk(config, {0, 16ULL << 30});
  EXPECT_EQ(config.log.segment_bytes, HostConfig().log.segment_bytes);
  EXPECT_EQ(config.log_catch_up_bytes, HostConfig().log_catch_up_bytes);
  fit_to_disk(config, {0, 128U << 20});
  EXPECT_EQ(config.log.segment_bytes, 1U << 20);
}

TEST(NodeCondition, IsReadBack) {
  const NodeCondition condition{{DiskPressure::full, 1, 2, 3}, Duration(4), Duration(5), true, true, 0, {60, true},
                                {{GroupId(6), NodeId(7)}}};
  EXPECT_EQ(decode_condition(encode_condition(condition)), condition);
  EXPECT_EQ(decode_condition(""), NodeCondition());
  EXPECT_EQ(decode_condition("\x08"), std::nullopt);
}

TEST(InodeReserve, HasTheLevelsOfTheDiskReserve) {
  const auto at = [](std::uint64_t free, DiskPressure before = DiskPressure::none) {
    return inode_state_of({.free_inodes = free, .total_inodes = 100'000}, std::nullopt, before).pressure;
  };
  EXPECT_EQ(at(1024), DiskPressure::none);
  EXPECT_EQ(at(1024, DiskPressure::full), DiskPressure::almost_full);
  EXPECT_EQ(at(500), DiskPressure::full);
  EXPECT_EQ(at(0), DiskPressure::exhausted);
  EXPECT_EQ(inode_state_of({}, std::nullopt, DiskPressure::full).pressure, DiskPressure::none);
  EXPECT_EQ(inode_state_of({.total_inodes = 100}, 0, DiskPressure::none).pressure, DiskPressure::none);
}

}  // namespace
}  // namespace quorate::group
