#include "ranges/service/policy/node_liveness.h"

#include <chrono>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(NodeLiveness, ASilentNodeIsDownAndLaterDead) {
  using std::chrono::seconds;
  const Instant start;
  NodeLiveness liveness(start, seconds(1), seconds(60));
  liveness.on_heartbeat(NodeId(2), start + seconds(10), /*is_serving=*/true);
  EXPECT_EQ(liveness.health_of(NodeId(2), start + seconds(12), true), NodeView::Health::up);
  EXPECT_EQ(liveness.health_of(NodeId(2), start + seconds(12), false), NodeView::Health::down);
  EXPECT_EQ(liveness.health_of(NodeId(2), start + seconds(13), true), NodeView::Health::down);
  EXPECT_EQ(liveness.health_of(NodeId(2), start + seconds(69), true), NodeView::Health::down);
  EXPECT_EQ(liveness.health_of(NodeId(2), start + seconds(70), true), NodeView::Health::dead);
}

TEST(NodeLiveness, ANodeWithoutAnyHeartbeatIsSilentSinceTheStart) {
  using std::chrono::seconds;
  const Instant start;
  const NodeLiveness liveness(start, seconds(1), seconds(60));
  EXPECT_EQ(liveness.health_of(NodeId(2), start, true), NodeView::Health::down);
  EXPECT_EQ(liveness.health_of(NodeId(2), start + seconds(60), true), NodeView::Health::dead);
}

}  // namespace
}  // namespace quorate::ranges
