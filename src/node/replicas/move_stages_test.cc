#include "node/replicas/move_stages.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::node {
namespace {

std::vector<NodeId> nodes_of(std::string_view digits) {
  std::vector<NodeId> nodes;
  for (const char digit : digits) {
    nodes.emplace_back(digit - '0');
  }
  return nodes;
}

std::string digits_of(const std::vector<NodeId>& nodes) {
  std::string digits;
  for (const NodeId node : nodes) {
    digits += std::to_string(node.value());
  }
  return digits;
}

/// Node 1 leads. A membership is written "voters+learners".
std::string stage(std::string_view voters, std::string_view learners, std::string_view ready, std::string_view target,
                  bool is_reported = true) {
  MoveFacts facts{.self = NodeId(1), .ready = nodes_of(ready), .is_reported = is_reported};
  facts.status.membership = {.voters = nodes_of(voters), .outgoing_voters = {}, .learners = nodes_of(learners)};
  facts.ready.push_back(facts.self);
  const std::size_t plus = target.find('+');
  const MoveStage next = next_stage(facts, {.voters = nodes_of(target.substr(0, plus)),
                                            .outgoing_voters = {},
                                            .learners = nodes_of(plus == target.npos ? "" : target.substr(plus + 1))});
  if (const auto* members = std::get_if<consensus::Membership>(&next)) {
    return digits_of(members->voters) + "+" + digits_of(members->learners);
  }
  if (const auto* leader = std::get_if<NodeId>(&next)) {
    return digits_of({*leader}) + " leads";
  }
  return std::holds_alternative<MoveIsDone>(next) ? "done" : "waits";
}

TEST(Move, ANewVoterLearnsFirst) {
  EXPECT_EQ(stage("123", "", "23", "124"), "123+4");
  EXPECT_EQ(stage("123", "4", "23", "124"), "waits");
  EXPECT_EQ(stage("123", "4", "234", "124", /*is_reported=*/false), "waits");
  EXPECT_EQ(stage("123", "4", "24", "124"), "124+");
  EXPECT_EQ(stage("124", "", "24", "124"), "done");
}

TEST(Move, NobodyWaitsForAMemberThatStaysALearner) {
  EXPECT_EQ(stage("123", "", "23", "12+34"), "123+4");
  EXPECT_EQ(stage("123", "4", "2", "12+34"), "12+34");
  EXPECT_EQ(stage("12", "34", "", "12+34"), "done");
  EXPECT_EQ(stage("1", "2", "2", "2+1"), "12+");
}

TEST(Move, LearnersOfAnotherMoveLeave) { EXPECT_EQ(stage("123", "5", "23", "123"), "123+"); }

TEST(Move, TheLeaderNeverRemovesItself) {
  EXPECT_EQ(stage("123", "4", "34", "234"), "3 leads");
  EXPECT_EQ(stage("1", "4", "4", "4"), "14+");
  EXPECT_EQ(stage("14", "", "4", "4"), "4 leads");
}

TEST(Move, TheNewVotersHaveAMajorityThatRuns) { EXPECT_EQ(stage("12345", "", "45", "123"), "waits"); }

}  // namespace
}  // namespace quorate::node
