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

TEST(Move, HalfOfTheNewVotersAreNoMajority) { EXPECT_EQ(stage("123", "", "3", "12"), "waits"); }

TEST(Move, AVoterThatStaysNeedNotBeReady) { EXPECT_EQ(stage("123", "4", "4", "124"), "124+"); }

TEST(Move, ALearnerInRepairReplacesOnlyADisconnectedVoter) {
  constexpr struct {
    const char* description;
    const char *ready, *in_repair, *disconnected;
    bool is_promoted = false;
  } kRows[] = {
      {"its repair waits for the voter that leaves", "123", "6", "5", true},
      {"its repair can end first", "12345", "6", ""},
      {"the disconnected voter stays", "1235", "6", "4"},
      {"it has not caught up", "1234", "", "5"},
      {"the others are no majority", "12", "6", "5"},
  };
  for (const auto& row : kRows) {
    const MoveFacts facts{.self = NodeId(1),
                          .status = {.membership = {nodes_of("12345"), {}, nodes_of("6")}},
                          .ready = nodes_of(row.ready),
                          .in_repair = nodes_of(row.in_repair),
                          .disconnected = nodes_of(row.disconnected),
                          .is_reported = true};
    const MoveStage next = next_stage(facts, {nodes_of("12346"), {}, {}});
    EXPECT_EQ(std::holds_alternative<consensus::Membership>(next), row.is_promoted) << row.description;
  }
}

TEST(Move, WaitsUntilAChangeOfMembersHasEnded) {
  const consensus::Membership target{nodes_of("123"), {}, {}};
  MoveFacts uncommitted, joint;
  uncommitted.status.membership = target;
  uncommitted.status.is_changing_members = true;
  joint.status.membership = {target.voters, nodes_of("124"), {}};
  EXPECT_TRUE(std::holds_alternative<MoveWaits>(next_stage(uncommitted, target)));
  EXPECT_TRUE(std::holds_alternative<MoveWaits>(next_stage(joint, target)));
}

/// Node 1, as the leader of one other member.
struct MoveLeader final : group::Replica {
  bool propose(RequestId, Buffer, NodeId) override { return false; }
  void read(RequestId) override {}
  void transfer_leadership(NodeId) override {}
  void reconfigure(RequestId, consensus::Membership, std::vector<consensus::MemberUrls>) override {}
  bool send_service_message(NodeId, Buffer) override { return false; }
  void pin_records(Callback<group::PinnedRecords>) override {}
  consensus::CoreStatus status() const override { return own; }
  std::vector<consensus::MemberProgress> progress() const override { return {member}; }
  std::vector<consensus::MemberUrls> member_urls() const override { return {}; }
  std::optional<Instant> linked_since(NodeId) const override {
    return is_linked ? std::optional(Instant()) : std::nullopt;
  }
  LogIndex committed() const override { return own.commit; }
  LogIndex applied() const override { return own.commit; }
  NodeId self() const override { return NodeId(1); }

  consensus::CoreStatus own;
  consensus::MemberProgress member;
  bool is_linked = true;
};

TEST(Move, AMemberIsReadyIfItIsConnectedAndHasCaughtUp) {
  constexpr struct {
    const char* description;
    const char* ready;
    std::uint64_t match = 10, commit = 10, min_match = 0;
    bool is_in_repair = false, is_linked = true;
  } kRows[] = {
      {.description = "at both limits", .ready = "12", .commit = 266, .min_match = 10},
      {.description = "too far behind", .ready = "1", .commit = 267},
      {.description = "below the product's index", .ready = "1", .min_match = 11},
      {.description = "without entries", .ready = "1", .match = 0},
      {.description = "being repaired", .ready = "1", .is_in_repair = true},
      {.description = "disconnected", .ready = "1", .is_linked = false},
  };
  for (const auto& row : kRows) {
    MoveLeader leader;
    leader.own.commit = LogIndex(row.commit);
    leader.member = {NodeId(2), LogIndex(row.match), {}, row.is_in_repair};
    leader.is_linked = row.is_linked;
    const MoveFacts facts = move_facts_of(leader, LogIndex(row.min_match));
    EXPECT_EQ(digits_of(facts.ready), row.ready) << row.description;
    EXPECT_EQ(digits_of(facts.in_repair), row.is_in_repair ? "2" : "") << row.description;
    EXPECT_EQ(digits_of(facts.disconnected), row.is_linked ? "" : "2") << row.description;
  }
}

}  // namespace
}  // namespace quorate::node
