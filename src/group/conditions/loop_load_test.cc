#include "group/conditions/loop_load.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

TEST(LoopLoad, ALoopIsBusyOnlyIfItRunsMostOfTheTime) {
  using namespace std::chrono_literals;
  LoopLoad load;
  Instant now;
  const auto is_busy_after_a_second = [&](std::optional<env::CpuTimes> times) {
    load.measure(now += 1s, times);
    return load.is_busy();
  };
  EXPECT_FALSE(is_busy_after_a_second(env::CpuTimes{.loop = 10s})) << "the first reading only begins a period";
  EXPECT_FALSE(is_busy_after_a_second(env::CpuTimes{.process = 2s, .loop = 10'500ms}));
  EXPECT_TRUE(is_busy_after_a_second(env::CpuTimes{.loop = 11'001ms}));
  EXPECT_FALSE(is_busy_after_a_second(std::nullopt));
}

TEST(LoopLoad, AProcessLacksCpuWhileItUsesItsLimit) {
  using namespace std::chrono_literals;
  LoopLoad load;
  Instant now;
  env::CpuTimes times{.cores = 0.2};
  const auto lacks_cpu_after_using = [&](Duration used) {
    times.process += used;
    load.measure(now += 1s, times);
    return load.lacks_cpu();
  };
  EXPECT_FALSE(lacks_cpu_after_using(10s)) << "the first reading only begins a period";
  EXPECT_FALSE(lacks_cpu_after_using(170ms));
  EXPECT_TRUE(lacks_cpu_after_using(195ms));
  EXPECT_TRUE(lacks_cpu_after_using(0ms));
  EXPECT_TRUE(lacks_cpu_after_using(0ms));
  EXPECT_FALSE(lacks_cpu_after_using(0ms));
}

}  // namespace
}  // namespace quorate::group
