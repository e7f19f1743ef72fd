#include "service/serving/serving_mode.h"

#include <gtest/gtest.h>

namespace quorate::service {
namespace {

TEST(ServingModeTest, AMemberWithALeaderServesIfItIsCurrentAndVotes) {
  EXPECT_EQ(serving_mode_of({.has_leader = true, .is_current = true}), ServingMode::serving);
  EXPECT_EQ(serving_mode_of({.has_leader = true}), ServingMode::behind);
  EXPECT_EQ(serving_mode_of({.lacks_votes = true, .has_leader = true, .is_current = true}), ServingMode::lacks_votes);
}

TEST(ServingModeTest, AMemberBecomesReadOnlyWhenItsLeaderIsOverdue) {
  EXPECT_EQ(serving_mode_of({.is_current = true}), ServingMode::awaiting_leader);
  EXPECT_EQ(serving_mode_of({.is_leader_overdue = true}), ServingMode::read_only);
}

TEST(ServingModeTest, AMemberWithADoubtfulStateIsNeverReadOnly) {
  EXPECT_EQ(serving_mode_of({.lacks_votes = true, .is_leader_overdue = true}), ServingMode::lacks_votes);
  EXPECT_EQ(serving_mode_of({.sends_clients_away = true, .is_leader_overdue = true}), ServingMode::behind);
  EXPECT_EQ(serving_mode_of({.has_untrusted_state = true, .is_leader_overdue = true}), ServingMode::untrusted_state);
}

}  // namespace
}  // namespace quorate::service
