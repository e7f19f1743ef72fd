#include "server/process/progress_check.h"

#include <chrono>

#include <gtest/gtest.h>

namespace quorate::server {
namespace {

TEST(ProgressCheck, AStartMayReadWaitAndComputeButNotBlockOrSpin) {
  ProgressCheck check(std::chrono::seconds(300));
  ActivitySample sample{.io_bytes = 1};
  EXPECT_TRUE(check.has_progressed(sample));
  EXPECT_FALSE(check.has_progressed(sample)) << "it is blocked";
  sample.io_bytes = 2;
  EXPECT_TRUE(check.has_progressed(sample)) << "another thread reads";
  sample.main_thread_cpu = std::chrono::milliseconds(1);
  EXPECT_TRUE(check.has_progressed(sample)) << "it polls";
  sample.main_thread_cpu = std::chrono::seconds(300);
  EXPECT_TRUE(check.has_progressed(sample)) << "it computes";
  sample.main_thread_cpu = std::chrono::seconds(301);
  EXPECT_FALSE(check.has_progressed(sample)) << "it spins";
  sample.io_bytes = 3;
  EXPECT_TRUE(check.has_progressed(sample));
  sample.main_thread_cpu = std::chrono::seconds(600);
  EXPECT_TRUE(check.has_progressed(sample)) << "the limit counts from the last read";
}

TEST(ProgressCheck, WithoutCountersOfBytesAStartMayComputeForAnyTime) {
  ProgressCheck check(std::chrono::seconds(300));
  EXPECT_TRUE(check.has_progressed({.main_thread_cpu = std::chrono::seconds(1000)}));
  EXPECT_FALSE(check.has_progressed({.main_thread_cpu = std::chrono::seconds(1000)}));
}

TEST(ProgressCheck, TheLoopMustFireItsTimersOrMoveData) {
  ProgressCheck check(std::chrono::seconds(300));
  ActivitySample sample{.loop_heartbeats = 1, .io_bytes = 1};
  EXPECT_TRUE(check.has_progressed(sample));
  sample.loop_heartbeats = 2;
  EXPECT_TRUE(check.has_progressed(sample));
  sample.main_thread_cpu = std::chrono::seconds(1);
  EXPECT_FALSE(check.has_progressed(sample)) << "it spins";
  sample.io_bytes = 2;
  EXPECT_TRUE(check.has_progressed(sample)) << "one long step reads the store";
}

}  // namespace
}  // namespace quorate::server
