// Quorums by weight, compared with their definition on every set of voters.

#include <map>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/quorum/quorum.h"

namespace quorate::quorum {
namespace {

constexpr std::uint64_t kVoters = 4;
constexpr std::uint32_t kSets = 1U << kVoters;

const std::vector<NodeId> kAll = {NodeId(1), NodeId(2), NodeId(3), NodeId(4)};

bool is_in(std::uint32_t set, NodeId node) { return (set >> (node.value() - 1) & 1U) != 0; }

/// The votes of the nodes in the given sets.
Outcome outcome(const std::vector<VoterWeight>& weights, std::uint32_t granted, std::uint32_t rejected) {
  return outcome_of({kAll, {}, weights}, [=](NodeId node) {
    if (is_in(granted, node)) {
      return Vote::granted;
    }
    if (is_in(rejected, node)) {
      return Vote::rejected;
    }
    return Vote::none;
  });
}

/// Calls `visit` with many weights of four voters, in up to three groups.
template <class Visit>
void for_each_weights(const Visit& visit) {
  constexpr std::uint64_t kChoices = 3 * 3;
  for (std::uint64_t code = 0; code < kChoices * kChoices * kChoices * kChoices; ++code) {
    std::vector<VoterWeight> weights;
    std::uint64_t rest = code;
    for (const NodeId node : kAll) {
      weights.push_back({rest % 3, node, static_cast<std::uint32_t>(1 + rest / 3 % 3)});
      rest /= kChoices;
    }
    std::ranges::sort(weights);
    visit(weights);
  }
}

TEST(weights, two_quorums_always_share_a_voter) {
  for_each_weights([](const std::vector<VoterWeight>& weights) {
    ASSERT_EQ(outcome(weights, kSets - 1, 0), Outcome::won) << "all voters together decide";
    for (std::uint32_t set = 0; set < kSets; ++set) {
      const std::uint32_t others = kSets - 1 - set;
      ASSERT_FALSE(outcome(weights, set, 0) == Outcome::won && outcome(weights, others, 0) == Outcome::won) << set;
      ASSERT_EQ(outcome(weights, set, others) == Outcome::won, outcome(weights, set, 0) == Outcome::won) << set;
    }
  });
}

TEST(weights, a_vote_is_lost_exactly_if_the_missing_votes_cannot_win_it) {
  for_each_weights([](const std::vector<VoterWeight>& weights) {
    for (std::uint32_t rejected = 0; rejected < kSets; ++rejected) {
      const bool can_win = outcome(weights, kSets - 1 - rejected, rejected) == Outcome::won;
      ASSERT_EQ(outcome(weights, 0, rejected), can_win ? Outcome::pending : Outcome::lost) << rejected;
    }
  });
}

/// ZooKeeper's documentation: three groups of three. A quorum has two servers of each of two groups.
TEST(weights, most_of_the_weight_in_most_of_the_groups) {
  std::vector<NodeId> voters;
  std::vector<VoterWeight> weights;
  for (std::uint64_t node = 1; node <= 9; ++node) {
    voters.emplace_back(node);
    weights.push_back({(node - 1) / 3, NodeId(node), 1});
  }
  const auto reached = [&](const std::map<std::uint64_t, std::uint64_t>& indexes) {
    return reached_by_quorum<LogIndex>({voters, {}, weights}, [&](NodeId node) {
      const auto found = indexes.find(node.value());
      return found == indexes.end() ? LogIndex() : LogIndex(found->second);
    });
  };
  EXPECT_EQ(reached({{1, 7}, {2, 8}, {4, 9}, {5, 5}}), LogIndex(5)) << "four of nine";
  EXPECT_EQ(reached({{1, 7}, {2, 8}, {3, 9}, {4, 9}, {7, 9}}), LogIndex()) << "a majority";
  EXPECT_EQ(reached_by_quorum<LogIndex>({voters, {}, {weights.data(), 3}}, [](NodeId) { return LogIndex(4); }),
            LogIndex(4))
      << "voters without a weight do not count";
}

TEST(weights, a_joint_change_needs_a_quorum_of_each_half) {
  const std::vector<VoterWeight> weights = {{0, NodeId(1), 3}, {0, NodeId(2), 1}, {0, NodeId(3), 1}, {0, NodeId(4), 3}};
  const std::vector<NodeId> before = {NodeId(1), NodeId(2), NodeId(3)};
  const std::vector<NodeId> after = {NodeId(2), NodeId(3), NodeId(4)};
  const auto outcome_with = [&](std::vector<std::uint64_t> granted) {
    return outcome_of({after, before, weights}, [&](NodeId node) {
      return std::ranges::count(granted, node.value()) > 0 ? Vote::granted : Vote::rejected;
    });
  };
  EXPECT_EQ(outcome_with({1, 4}), Outcome::won);
  EXPECT_EQ(outcome_with({1, 2, 3}), Outcome::lost);
  EXPECT_EQ(outcome_with({2, 3, 4}), Outcome::lost);
}

}  // namespace
}  // namespace quorate::quorum
