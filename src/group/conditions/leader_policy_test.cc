#include "group/conditions/leader_policy.h"

#include <vector>

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

using std::chrono::milliseconds;

std::optional<MoveReason> reason_for(Candidate leader, Candidate other) {
  other.node = NodeId(2);
  const std::optional<LeaderMove> move = choose_leader(leader, {&other, 1});
  return move ? std::optional(move->reason) : std::nullopt;
}

TEST(LeaderPolicy, ANearerVoterNeedsAThirdOfTheCostAndTenMillisecondsLess) {
  const auto moves = [](int from, int to) {
    return reason_for({.node = {}, .cost = milliseconds(from)}, {.node = {}, .cost = milliseconds(to)}).has_value();
  };
  EXPECT_TRUE(moves(30, 10));
  EXPECT_TRUE(moves(11, 1));
  EXPECT_FALSE(moves(30, 11));
  EXPECT_FALSE(moves(10, 1));
}

TEST(LeaderPolicy, EachCriterionOutweighsAllLaterOnes) {
  Candidate leader{.node = {}, .reached_members = 3, .priority = 2};
  Candidate other{.node = {}, .reached_members = 3, .cost = milliseconds(60)};
  EXPECT_EQ(reason_for(leader, other), std::nullopt);
  EXPECT_EQ(reason_for(other, leader), MoveReason::priority);
  leader.is_slow = true;
  EXPECT_EQ(reason_for(leader, other), MoveReason::slow);
  other.reached_members = 2;
  EXPECT_EQ(reason_for(other, leader), MoveReason::links);
  leader.disk_trouble = 1;
  EXPECT_EQ(reason_for(leader, other), MoveReason::disk);
}

TEST(LeaderPolicy, NothingMovesIfAllAreEquallyBad) {
  const Candidate bad{.node = {}, .disk_trouble = 2, .is_slow = true, .priority = 0, .cost = milliseconds(400)};
  EXPECT_EQ(reason_for(bad, bad), std::nullopt);
  EXPECT_EQ(choose_leader(bad, {}), std::nullopt);
}

}  // namespace
}  // namespace quorate::group
