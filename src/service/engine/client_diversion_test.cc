#include "service/engine/client_diversion.h"

#include <gtest/gtest.h>

namespace quorate::service {
namespace {

TEST(ClientDiversion, LastsUntilTheMemberHasCaughtUpOrFindsNoLeader) {
  ClientDiversion diversion(std::chrono::seconds(1));
  const auto diverts = [&](int second, Outcome state) {
    return diversion.update(state, Instant() + std::chrono::seconds(second));
  };
  EXPECT_TRUE(diverts(100, Outcome::waits_for_leader)) << "the time to open the store does not count";
  EXPECT_TRUE(diverts(104, Outcome::waits_for_leader));
  EXPECT_FALSE(diverts(105, Outcome::waits_for_leader));
  EXPECT_TRUE(diverts(106, Outcome::catching_up));
  EXPECT_TRUE(diverts(200, Outcome::catching_up));
  EXPECT_TRUE(diverts(201, Outcome::waits_for_leader)) << "an election during the catch-up";
  EXPECT_FALSE(diverts(202, Outcome::ok));
}

}  // namespace
}  // namespace quorate::service
