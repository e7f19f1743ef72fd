#include "node/replicas/life_cycle.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

namespace quorate::node {
namespace {

constexpr int kStages = 7;

/// The action at each stage: absent, logged, tombstone, creating, running, retiring, removing.
std::string actions_for(const ReplicaFacts& facts) {
  constexpr std::array kNames = {"-", "wait", "create", "start", "retire", "remove"};
  std::string row;
  for (int stage = 0; stage < kStages; ++stage) {
    row += row.empty() ? "" : " ";
    row += kNames.at(static_cast<std::size_t>(reconcile(static_cast<ReplicaStage>(stage), facts)));
  }
  return row;
}

TEST(LifeCycle, EachStageHasOneActionForItsFacts) {
  using enum ReplicaFacts::Placement;
  using enum ReplicaFacts::Source;
  EXPECT_EQ(actions_for({unknown, leader, false}), "- - - - - - -");
  EXPECT_EQ(actions_for({here, leader, false}), "start start start - - - -");
  EXPECT_EQ(actions_for({here, local, false}), "create create create - - - -");
  EXPECT_EQ(actions_for({here, parent, false}), "wait wait wait - retire - -");
  EXPECT_EQ(actions_for({here, parent, true}), "wait wait wait - wait - -");
  EXPECT_EQ(actions_for({elsewhere, leader, false}), "- retire - - retire - -");
  EXPECT_EQ(actions_for({elsewhere, leader, true}), "- wait - - wait - -");
  EXPECT_EQ(actions_for({gone, leader, false}), "- remove remove - remove - -");
  EXPECT_EQ(actions_for({gone, leader, true}), "- wait wait - wait - -");
}

TEST(LifeCycle, OnlyTheTransitionsOfTheDiagramAreLegal) {
  std::string table;
  for (int from = 0; from < kStages; ++from) {
    for (int to = 0; to < kStages; ++to) {
      table += is_legal_transition(static_cast<ReplicaStage>(from), static_cast<ReplicaStage>(to)) ? 'x' : '.';
    }
  }
  EXPECT_EQ(table,
            "...xx.."    // absent
            "...xxxx"    // logged
            "...xx.x"    // tombstone
            "x...x.."    // creating
            ".....xx"    // running
            "..x...."    // retiring
            "x......");  // removing
}

}  // namespace
}  // namespace quorate::node
