#include "library/service/session_order.h"

#include <gtest/gtest.h>

#include "library/state/sessions.h"

namespace quorate::library {
namespace {

class OrderOfASession : public testing::Test {
 protected:
  /// Submits a command that ends at once. Returns the number that it had to follow.
  std::uint64_t submit(v1::Once once, std::optional<v1::ErrorCode> error = {}) {
    Done<std::string> done = [](const v1::Result<std::string>&) {};
    const std::uint64_t after = order_->begin(once, done);
    done(error ? v1::Result<std::string>(v1::Error{*error, ""}) : std::string());
    return after;
  }

 private:
  const std::shared_ptr<SessionOrder> order_ = std::make_shared<SessionOrder>();
};

TEST_F(OrderOfASession, ACommandFollowsTheLastOneThatCanBeRetried) {
  using enum v1::ErrorCode;
  EXPECT_EQ(submit({1, 10}, not_done), 0U);
  EXPECT_EQ(submit({1, 20}, unknown), 10U);
  EXPECT_EQ(submit({1, 30}, refused), 20U);
  EXPECT_EQ(submit({1, 40}, stopped), 20U);
  EXPECT_EQ(submit({2, 50}), 0U);
  EXPECT_EQ(submit({1, 20}, not_done), 10U);
  EXPECT_EQ(submit({1, 50}), 40U);  // the others were retried on another member
  EXPECT_EQ(submit({1, 60}), 0U);
}

TEST_F(OrderOfASession, TheFirstFailureOutlastsAWindowOfLaterOnes) {
  for (std::uint64_t number = 1; number <= Sessions::kWindow + 1; ++number) {
    EXPECT_EQ(submit({1, number}, v1::ErrorCode::not_done), number - 1);
  }
  EXPECT_EQ(submit({1, 2}), 1U);
}

TEST_F(OrderOfASession, OnlyAbandonedSessionsAreForgotten) {
  for (std::uint64_t session = 1; session < 3 * Sessions::kMaxSessions; ++session) {
    submit({session, 1}, v1::ErrorCode::not_done);
    if (session % 1000 == 0) {
      EXPECT_EQ(submit({1, 2}, v1::ErrorCode::not_done), 1U);
    }
  }
  EXPECT_EQ(submit({2, 2}), 0U);
}

}  // namespace
}  // namespace quorate::library
