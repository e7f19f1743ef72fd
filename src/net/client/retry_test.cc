#include "net/client/retry.h"

#include <gtest/gtest.h>

namespace quorate::client {
namespace {

TEST(Retry, OnlyMissingRightsAreFinal) {
  using enum ErrorCode;
  for (const ErrorCode code : {io, connection_refused, no_response, refused, login_expired}) {
    EXPECT_EQ(busy_unless_denied({code, "why"}).error().code, busy);
  }
  for (const ErrorCode code : {login_required, wrong_password, permission_denied}) {
    EXPECT_EQ(busy_unless_denied({code, "why"}).error().code, code);
  }
}

TEST(Retry, PausesDoubleUpToALimit) {
  RetrySchedule schedule(std::chrono::seconds(1));
  for (const int expected_ms : {10, 20, 40, 80, 160, 250, 250}) {
    EXPECT_EQ(schedule.pause_after_failure({}), std::chrono::milliseconds(expected_ms));
  }
}

TEST(Retry, TheTimeoutStartsAtTheFirstFailure) {
  const RetrySchedule::Time first(std::chrono::hours(1));
  RetrySchedule schedule(std::chrono::seconds(5));
  EXPECT_TRUE(schedule.pause_after_failure(first));
  EXPECT_TRUE(schedule.pause_after_failure(first + std::chrono::milliseconds(4999)));
  EXPECT_FALSE(schedule.pause_after_failure(first + std::chrono::seconds(5)));
}

TEST(Retry, WithoutATimeoutThereIsOneAttempt) {
  EXPECT_FALSE(RetrySchedule(std::chrono::seconds(0)).pause_after_failure({}));
}

}  // namespace
}  // namespace quorate::client
