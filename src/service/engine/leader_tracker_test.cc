#include "service/engine/leader_tracker.h"

#include <gtest/gtest.h>

namespace quorate::service {
namespace {

TEST(LeaderTracker, ASuspicionDoesNotHastenTheErrorsOfClients) {
  using namespace std::chrono_literals;
  const Instant heard{100s};
  LeaderTracker leadership(NodeId(1), 1s);
  leadership.on_role_changed({.term = Term(1), .leader = NodeId(2)}, heard);
  leadership.on_role_changed({.to = consensus::Role::pre_candidate, .term = Term(1), .is_suspicion = true},
                             heard + 250ms);
  EXPECT_EQ(leadership.time_without_leader(heard + 2s), 1s);
}

}  // namespace
}  // namespace quorate::service
