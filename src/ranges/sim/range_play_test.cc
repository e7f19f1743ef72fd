#include "ranges/sim/range_play.h"

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "simulator/play/service_play_for_test.h"

namespace quorate::play {
namespace {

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
