#include "testing/play/service_play.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "testing/play/lock_play.h"
#include "testing/play/range_play.h"

namespace quorate::play {
namespace {

/// Performs the action, runs until nothing changes, and returns the last step.
std::string settled_after(ServicePlay& play, const std::string& action) {
  play.act(action);
  for (int i = 0; i < 2000 && play.step(); ++i) {
  }
  return play.describe(0);
}

void act_at_random(ServicePlay& play, const std::vector<std::string>& actions) {
  sim::Random random(1);
  for (int i = 0; i < 25; ++i) {
    std::string action = actions[random.between(0, actions.size() - 1)];
    std::ranges::replace(action, '#', static_cast<char>(random.between('0', '6')));
    std::ranges::replace(action, '@', static_cast<char>(random.between('A', 'D')));
    play.act(action);
    for (std::uint64_t left = random.between(0, 5); left > 0 && play.step(); --left) {
    }
  }
  for (const char* node : {"n1", "n2", "n3", "n4", "n5"}) {
    play.act(std::string("restart ") + node);
  }
}

TEST(LockPlay, TheLockGoesToTheNextClientWhenItsHolderDiesOrReleasesIt) {
  LockPlay play(protocols::find("zab")->cores);
  EXPECT_TRUE(settled_after(play, "lock A").contains(R"("A","state":"holds")"));
  EXPECT_TRUE(settled_after(play, "lock B").contains(R"("B","state":"waits")"));
  EXPECT_TRUE(settled_after(play, "crash n1").contains(R"("A","state":"holds")"));
  EXPECT_TRUE(settled_after(play, "kill A").contains(R"("B","state":"holds")"));
  EXPECT_TRUE(settled_after(play, "lock C").contains(R"("C","state":"waits")"));
  EXPECT_TRUE(settled_after(play, "unlock B").contains(R"("C","state":"holds")"));
}

TEST(LockPlay, WorksAfterRandomActions) {
  LockPlay play(protocols::find("zab")->cores);
  act_at_random(play, {"lock @", "unlock @", "crash n#", "restart n#", "restart n#", "lock", "kill n#"});
  (void)settled_after(play, "unlock A");
  EXPECT_TRUE(settled_after(play, "lock A").contains("holds"));
}

TEST(RangePlay, ARangeSplitsAtItsSeventhKey) {
  RangePlay play(protocols::find("raft")->cores);
  EXPECT_FALSE(settled_after(play, "put a b c d e f").contains(R"("range":2)"));
  EXPECT_TRUE(settled_after(play, "put g").contains(R"("range":2)"));
}

TEST(RangePlay, WorksAfterRandomActions) {
  RangePlay play(protocols::find("raft")->cores);
  act_at_random(play, {"put a e i m q", "put b f j n r", "put @", "crash n#", "restart n#", "restart n#"});
  (void)settled_after(play, "put y");
  EXPECT_TRUE(settled_after(play, "put z").contains(R"("waiting":"","done":"z")"));
}

}  // namespace
}  // namespace quorate::play
