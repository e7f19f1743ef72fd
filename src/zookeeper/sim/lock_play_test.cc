#include "zookeeper/sim/lock_play.h"

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "simulator/play/service_play_for_test.h"

namespace quorate::play {
namespace {

TEST(LockPlay, TheLockGoesToTheNextClientWhenItsHolderDiesOrReleasesIt) {
  LockPlay play(protocols::default_protocol().cores);
  EXPECT_TRUE(settled_after(play, "lock A").contains(R"("A","state":"holds")"));
  EXPECT_TRUE(settled_after(play, "lock B").contains(R"("B","state":"waits")"));
  EXPECT_TRUE(settled_after(play, "crash n1").contains(R"("A","state":"holds")"));
  EXPECT_TRUE(settled_after(play, "kill A").contains(R"("B","state":"holds")"));
  EXPECT_TRUE(settled_after(play, "lock C").contains(R"("C","state":"waits")"));
  EXPECT_TRUE(settled_after(play, "unlock B").contains(R"("C","state":"holds")"));
}

TEST(LockPlay, WorksAfterRandomActions) {
  LockPlay play(protocols::default_protocol().cores);
  act_at_random(play, {"lock @", "unlock @", "crash n#", "restart n#", "restart n#", "lock", "kill n#"});
  (void)settled_after(play, "unlock A");
  EXPECT_TRUE(settled_after(play, "lock A").contains("holds"));
}

}  // namespace
}  // namespace quorate::play
