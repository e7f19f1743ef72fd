#include "node/replicas/life_cycle.h"

#include <array>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

namespace quorate::node {
namespace {

constexpr int kStages = 7;

/// The action at each stage: absent, logged, tombstone, creating, running, retiring, removing.
std::string actions_for(const ReplicaFacts& facts) {
  constexpr std::array kNames = {"-", "wait", "create", "start", "retire", "remove", "ask", "aside", "back"};
  std::string row;
  for (int stage = 0; stage < kStages; ++stage) {
    row += row.empty() ? "" : " ";
    row += kNames.at(static_cast<std::size_t>(reconcile(static_cast<ReplicaStage>(stage), facts)));
  }
  return row;
}

using Placement = ReplicaFacts::Placement;
using Source = ReplicaFacts::Source;

/// The inputs of reconcile() with a proof.
constexpr struct {
  Placement placement;
  Source source;
  const char* if_spare;
  const char* if_needed;
} kActions[] = {
    {Placement::unknown, Source::leader, "- - - - - - -", "- - - - - - -"},
    {Placement::unknown, Source::local, "- - - - - - -", "- - - - - - -"},
    {Placement::unknown, Source::parent, "- - - - - - -", "- - - - - - -"},
    {Placement::here, Source::leader, "start start start - - - -", "start start start - - - -"},
    {Placement::here, Source::local, "create create create - - - -", "create create create - - - -"},
    {Placement::here, Source::parent, "wait wait wait - retire - -", "wait wait wait - wait - -"},
    {Placement::elsewhere, Source::leader, "- retire - - retire - -", "- wait - - wait - -"},
    {Placement::elsewhere, Source::local, "- retire - - retire - -", "- wait - - wait - -"},
    {Placement::elsewhere, Source::parent, "- retire - - retire - -", "- wait - - wait - -"},
    {Placement::gone, Source::leader, "- remove remove - remove - -", "- wait wait - wait - -"},
    {Placement::gone, Source::local, "- remove remove - remove - -", "- wait wait - wait - -"},
    {Placement::gone, Source::parent, "- remove remove - remove - -", "- wait wait - wait - -"},
};

TEST(LifeCycle, EachStageHasOneActionForItsFacts) {
  for (const auto& row : kActions) {
    SCOPED_TRACE(&row - kActions);
    EXPECT_EQ(actions_for({row.placement, row.source, false, Proof::given}), row.if_spare);
    EXPECT_EQ(actions_for({row.placement, row.source, true, Proof::given}), row.if_needed);
  }
}

TEST(LifeCycle, WithoutProofAReplicaIsSetAsideInsteadOfErased) {
  EXPECT_EQ(actions_for({Placement::elsewhere, Source::leader, false, Proof::unknown}), "- ask - - ask - -");
  EXPECT_EQ(actions_for({Placement::elsewhere, Source::leader, false, Proof::lacking}), "- aside - - aside - -");
  EXPECT_EQ(actions_for({Placement::gone, Source::leader, false, Proof::lacking}), "- aside aside - aside - -");
  EXPECT_EQ(actions_for({Placement::gone, Source::leader, true, Proof::lacking}), "- wait wait - wait - -");
}

TEST(LifeCycle, AGroupReturnsToAReplicaThatIsSetAsideOnlyOnProof) {
  const auto returned = [](Proof proof) {
    return actions_for({.placement = Placement::here, .proof = proof, .is_set_aside = true});
  };
  EXPECT_EQ(returned(Proof::unknown), "start start start - ask - -");
  EXPECT_EQ(returned(Proof::lacking), "start start start - aside - -");
  EXPECT_EQ(returned(Proof::given), "start start start - back - -");
}

TEST(LifeCycle, OnlyASpareCopyIsErasedAndOnlyAGoneGroupLeavesNoTombstone) {
  for (const auto& row : kActions) {
    SCOPED_TRACE(&row - kActions);
    std::istringstream actions(row.if_spare);
    for (int number = 0; number < kStages; ++number) {
      const auto stage = static_cast<ReplicaStage>(number);
      std::string action;
      actions >> action;
      EXPECT_FALSE(erasing_stage(stage, {row.placement, row.source, true, Proof::given}));
      const std::optional<ReplicaStage> next = erasing_stage(stage, {row.placement, row.source, false, Proof::given});
      EXPECT_EQ(next.has_value(), action == "retire" || action == "remove");
      if (next) {
        EXPECT_EQ(*next, row.placement == Placement::gone ? ReplicaStage::removing : ReplicaStage::retiring);
        EXPECT_TRUE(is_legal_transition(stage, *next));
      }
    }
  }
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
