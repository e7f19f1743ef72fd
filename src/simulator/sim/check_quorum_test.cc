#include "simulator/sim/check_quorum.h"

#include <gtest/gtest.h>

#include "simulator/world/stub_core_for_test.h"

namespace quorate::sim {
namespace {

TEST(Invariants, RejectsALeaderThatHearsNoQuorum) {  // I-17
  using std::chrono::milliseconds;
  RunResult result;
  Cluster cluster({.core = {.election_timeout = milliseconds(100)}}, Random(1), result);
  cluster.add_initial_daemons();
  CheckQuorum invariant(cluster);
  const auto look = [&](int at_ms) {
    cluster.queue().advance_to(Instant(milliseconds(at_ms)));
    return invariant.on_status(1, kGroup, StubCore(consensus::Role::leader, Term(2)).status(), LogIndex());
  };
  EXPECT_EQ(look(0), "");
  EXPECT_EQ(look(150), "");
  invariant.on_receive({1, kGroup}, NodeId(3));
  EXPECT_EQ(look(300), "") << "with itself that is a majority";
  EXPECT_NE(look(400), "");
  cluster.server(1).paused_until = Instant(milliseconds(450));
  EXPECT_EQ(look(600), "") << "it slept";
  EXPECT_NE(look(700), "");
}

}  // namespace
}  // namespace quorate::sim
