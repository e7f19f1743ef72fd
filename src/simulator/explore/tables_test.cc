// Tests of the parts of a search: renamings, message sets, combined steps, and states that cover others.

#include <gtest/gtest.h>

#include "consensus/raft/raft.h"
#include "simulator/explore/combined_steps.h"
#include "simulator/explore/symmetry.h"
#include "simulator/explore/visited_set.h"

namespace quorate::explore {
namespace {

Model raft_model() {
  return {.protocol = raft::protocol(),
          .bounds = {.name = "tiny", .budget = {.elections = 2, .crashes = 1}, .targets = {}}};
}

State after_election_of(Tables& tables, const Model& model, std::uint8_t node) {
  State state = first_incarnations(model);
  const Outcome outcome = apply_action(tables, {.node = node, .input = {.kind = InputKind::election}}, state);
  EXPECT_EQ(outcome.violation, "");
  EXPECT_EQ(outcome.change, Outcome::Change::visible);
  return state;
}

TEST(BudgetTest, IsEqualAfterPackingAndUnpacking) {
  const Budget budget{
      .elections = 3, .proposals = 15, .crashes = 1, .heartbeats = 2, .reads = 4, .reconfigurations = 5};
  EXPECT_EQ(Budget::unpacked(budget.packed()).packed(), budget.packed());
  EXPECT_EQ(Budget::unpacked(budget.packed()).proposals, 15);
}

TEST(PermutationTest, AllOfThreeAndTheirInverses) {
  const std::vector<Permutation> all = Permutation::all(3);
  ASSERT_EQ(all.size(), 6U);
  EXPECT_EQ(all.front(), Permutation());
  for (const Permutation& one : all) {
    EXPECT_EQ(one.after(one.inverse()), Permutation());
  }
}

TEST(SymmetryTest, WorldsThatDifferInTheFirstCandidateAreOne) {
  const Model model = raft_model();
  Tables tables(model);
  Symmetry symmetry(tables);
  State first = after_election_of(tables, model, 0);
  symmetry.normalise(first);
  for (std::uint8_t node = 1; node < 3; ++node) {
    State other = after_election_of(tables, model, node);
    symmetry.normalise(other);
    EXPECT_EQ(first.replicas, other.replicas);
    EXPECT_EQ(first.inbox, other.inbox);
  }
}

TEST(InboxTest, ASetWithMorePacketsContainsTheSmallerOne) {
  const Model model = raft_model();
  Tables tables(model);
  const State state = after_election_of(tables, model, 0);
  EXPECT_EQ(tables.inbox.all(state.inbox[1]).size(), 1U) << "one vote is asked of each other node";
  EXPECT_EQ(state.inbox[0], 0U);
  EXPECT_TRUE(tables.inbox.is_subset(0, state.inbox[1]));
  EXPECT_FALSE(tables.inbox.is_subset(state.inbox[1], 0));
}

TEST(SeenTest, AWorldWithMoreMessagesCoversOneWithFewer) {
  const Model model = raft_model();
  Tables tables(model);
  State more = after_election_of(tables, model, 0);
  State fewer = more;
  fewer.inbox[1] = 0;
  VisitedSet visited(tables.inbox, {.nodes = 3});
  EXPECT_EQ(visited.insert(fewer, {}), 0U);
  EXPECT_EQ(visited.insert(more, {}), 1U);
  EXPECT_FALSE(visited.is_kept(0));
  EXPECT_EQ(visited.insert(fewer, {}), NumberMap::kNone);
  EXPECT_EQ(visited.insert(more, {}), NumberMap::kNone);
  VisitedSet all(tables.inbox, {.nodes = 3, .keeps_all = true});
  EXPECT_EQ(all.insert(more, {}), 0U);
  EXPECT_EQ(all.insert(fewer, {}), 1U) << "without reductions each counts";
}

TEST(SeenTest, ALaterWorldDoesNotCoverAnEarlierOneInASearchForAShortestHistory) {
  const Model model = raft_model();
  Tables tables(model);
  const State state = after_election_of(tables, model, 0);
  VisitedSet visited(tables.inbox, {.nodes = 3, .shortest = true});
  EXPECT_EQ(visited.insert(state, {.events = 5}), 0U);
  EXPECT_EQ(visited.insert(state, {.events = 6}), NumberMap::kNone);
  EXPECT_EQ(visited.insert(state, {.events = 4}), 1U);
  EXPECT_FALSE(visited.is_kept(0));
}

/// Delivers all messages that have an effect on node `to`.
void hear_all(Tables& tables, std::uint8_t to, State& state) {
  std::vector<Action> actions;
  list_actions(tables, state, to, actions);
  for (const Action& action : actions) {
    if (action.input.kind == InputKind::deliver) {
      EXPECT_EQ(apply_action(tables, {.node = to, .input = action.input}, state).violation, "");
    }
  }
}

TEST(InboxTest, DropsPacketsThatANodeWillIgnore) {
  const Model model = raft_model();
  Tables tables(model);
  State state = after_election_of(tables, model, 0);
  hear_all(tables, 1, state);
  hear_all(tables, 2, state);
  EXPECT_EQ(tables.inbox.all(state.inbox[0]).size(), 2U) << "two votes";
  const Action again{.node = 0, .input = {.kind = InputKind::election}};
  EXPECT_EQ(apply_action(tables, again, state).change, Outcome::Change::visible);
  EXPECT_TRUE(tables.inbox.all(state.inbox[0]).empty()) << "votes of a past term";
}

TEST(CombinedStepsTest, CombinesQuietStepsWithTheNextNoticedOne) {
  Model model = raft_model();
  model.bounds.nodes = 5;
  model.bounds.budget.crashes = 0;  // else its disk may hang before
  Tables tables(model);
  State state = after_election_of(tables, model, 0);
  hear_all(tables, 1, state);
  hear_all(tables, 2, state);
  CombinedSteps combined(tables);
  combined.start(state);
  bool is_led = false;
  while (combined.next()) {
    EXPECT_EQ(combined.violation(), "");
    if (tables.steps.replica(combined.end().replicas[0]).role == consensus::Role::leader) {
      is_led = true;
      EXPECT_EQ(combined.length(), 2U) << "one vote alone tells nobody anything";
      EXPECT_EQ(combined.steps().size(), 2U);
    }
  }
  EXPECT_TRUE(is_led);
}

TEST(ReplicaStepTest, ACrashKeepsAPrefixOfTheUnsyncedWrites) {
  Model model = raft_model();
  model.bounds.reduced = false;
  const Replica first = first_incarnation(model, NodeId(1));
  const StepResult campaigns = take_step(model, first, {.kind = InputKind::election}, nullptr, nullptr);
  ASSERT_EQ(campaigns.next.unconfirmed.size(), 1U);
  EXPECT_TRUE(campaigns.sent.empty()) << "the vote is not durable";
  const auto term_after = [&](std::uint32_t kept) {
    const StepInput crash{.kind = InputKind::crash, .argument = kept};
    return take_step(model, campaigns.next, crash, nullptr, nullptr).next.core->status().term;
  };
  EXPECT_EQ(term_after(0), Term());
  EXPECT_EQ(term_after(1), Term(1));
  const StepResult synced = take_step(model, campaigns.next, {.kind = InputKind::confirm}, nullptr, nullptr);
  EXPECT_EQ(synced.sent.size(), 2U);
}

}  // namespace
}  // namespace quorate::explore
