#include "group/conditions/disk_reserve.h"

#include <gtest/gtest.h>

#include "group/conditions/node_condition.h"
#include "group/host_config.h"

namespace quorate::group {
namespace {

TEST(DiskReserve, ALevelBeginsAtItsLimitAndEndsALittleAbove) {
  using enum Pressure;
  const auto pressure = [](std::uint64_t free, Pressure before) {
    return disk_state_of({free, 960}, {}, before).pressure;
  };
  EXPECT_EQ(pressure(240, none), none);
  EXPECT_EQ(pressure(239, none), almost_full);
  EXPECT_EQ(pressure(159, none), full);
  EXPECT_EQ(pressure(79, none), exhausted);
  EXPECT_EQ(pressure(47, none), critical);
  EXPECT_EQ(pressure(29, none), depleted);
  EXPECT_EQ(pressure(30, depleted), critical);
  EXPECT_EQ(pressure(48, depleted), exhausted);
  EXPECT_EQ(pressure(109, exhausted), exhausted);
  EXPECT_EQ(pressure(110, exhausted), full);
  EXPECT_EQ(pressure(269, exhausted), almost_full);
  EXPECT_EQ(pressure(270, exhausted), none);
}

TEST(DiskReserve, ItsSizeIsLimitedAndCanBeSet) {
  EXPECT_EQ(disk_state_of({0, 1ULL << 40}, {}, {}).reserve_bytes, 2ULL << 30);
  EXPECT_EQ(disk_state_of({0, 1000}, 7, {}).reserve_bytes, 7U);
  EXPECT_EQ(disk_state_of({0, 1000}, 0, Pressure::full).pressure, Pressure::none);
  EXPECT_EQ(disk_state_of({}, 7, {}).pressure, Pressure::none) << "the space is unknown";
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
  const NodeCondition condition{{Pressure::full, 1, 2, 3}, Duration(4), Duration(5), true, true, 0, {60, true},
                                {{GroupId(6), NodeId(7)}}};
  EXPECT_EQ(decode_condition(encode_condition(condition)), condition);
  EXPECT_EQ(decode_condition(""), NodeCondition());
  EXPECT_EQ(decode_condition("\x08"), std::nullopt);
}

TEST(NodeCondition, KeepsItsResourcesApart) {
  const DiskState ample{.free_bytes = 30, .total_bytes = 80, .reserve_bytes = 20};
  const NodeCondition condition{
      .disk = ample, .inode_pressure = Pressure::exhausted, .memory_pressure = Pressure::full, .data_memory_bytes = 9};
  EXPECT_EQ(condition.shortage(), (Shortage{Resource::inodes, Pressure::exhausted}));
  EXPECT_EQ(decode_condition(encode_condition(condition)), condition);
  EXPECT_EQ(decode_condition("\x08\x02").value().shortage(), (Shortage{Resource::disk, Pressure::full}));
}

TEST(InodeReserve, HasTheLevelsOfTheDiskReserve) {
  const auto at = [](std::uint64_t free, Pressure before = Pressure::none) {
    return inode_state_of({.free_inodes = free, .total_inodes = 100'000}, std::nullopt, before).pressure;
  };
  EXPECT_EQ(at(1024), Pressure::none);
  EXPECT_EQ(at(1024, Pressure::full), Pressure::almost_full);
  EXPECT_EQ(at(500), Pressure::full);
  EXPECT_EQ(at(0), Pressure::exhausted);
  EXPECT_EQ(inode_state_of({}, std::nullopt, Pressure::full).pressure, Pressure::none);
  EXPECT_EQ(inode_state_of({.total_inodes = 100}, 0, Pressure::none).pressure, Pressure::none);
}

}  // namespace
}  // namespace quorate::group
