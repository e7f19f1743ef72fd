#include "env/posix/sync_policy.h"

#include <gtest/gtest.h>

namespace quorate::posix {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

TEST(SyncPolicy, TheLoopWritesWhenSmallQuickWritesFollowEachOther) {
  SyncPolicy policy;
  for (unsigned i = 0; i < SyncPolicy::kMinFastWrites; ++i) {
    EXPECT_FALSE(policy.is_loop_for(100)) << i;
    policy.on_written(microseconds(200));
  }
  EXPECT_TRUE(policy.is_loop_for(SyncPolicy::kSmallBytes));
}

TEST(SyncPolicy, ALargeWriteSendsTheNextOnesToTheThread) {
  SyncPolicy policy;
  for (unsigned i = 0; i < SyncPolicy::kMinFastWrites; ++i) {
    policy.on_written(microseconds(200));
  }
  EXPECT_FALSE(policy.is_loop_for(SyncPolicy::kSmallBytes + 1));
  EXPECT_FALSE(policy.is_loop_for(100));
}

TEST(SyncPolicy, TheLoopAlsoWritesLargerValuesWhileItHasTheTime) {
  SyncPolicy policy;
  for (unsigned i = 0; i < SyncPolicy::kMinFastWrites; ++i) {
    policy.on_written(microseconds(200));
  }
  policy.on_load(Instant() + milliseconds(100), milliseconds(70));
  EXPECT_TRUE(policy.is_loop_for(SyncPolicy::kSmallBytesAtLightLoad));
  policy.on_load(Instant() + milliseconds(110), milliseconds(80));
  EXPECT_TRUE(policy.is_loop_for(SyncPolicy::kSmallBytesAtLightLoad)) << "a short burst";
  policy.on_load(Instant() + milliseconds(200), milliseconds(150));
  EXPECT_TRUE(policy.is_loop_for(SyncPolicy::kSmallBytes));
  EXPECT_FALSE(policy.is_loop_for(SyncPolicy::kSmallBytes + 1));
}

TEST(SyncPolicy, ASlowDiskIsWrittenByTheThreadUntilItIsQuickAgain) {
  SyncPolicy policy;
  for (unsigned i = 0; i < SyncPolicy::kMinFastWrites; ++i) {
    policy.on_written(microseconds(200));
  }
  policy.on_written(milliseconds(5));
  EXPECT_TRUE(policy.is_loop_for(100)) << "one is a hiccup";
  for (unsigned i = 0; i < 8; ++i) {
    policy.on_written(milliseconds(5));
  }
  EXPECT_FALSE(policy.is_loop_for(100));
  for (unsigned i = 0; i < 20; ++i) {
    policy.on_written(microseconds(200));
  }
  EXPECT_TRUE(policy.is_loop_for(100));
}

}  // namespace
}  // namespace quorate::posix
