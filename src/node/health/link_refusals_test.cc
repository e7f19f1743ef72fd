#include "node/health/link_refusals.h"

#include <gtest/gtest.h>

namespace quorate::health {
namespace {

TEST(LinkRefusals, TheTextOnTheWireIsParsedAndRewordedForDisplay) {
  constexpr std::string_view on_wire =
      "same node id twice, or a copy of its data: node a runs in another process, which still answers node b";
  ASSERT_NE(find_refusal_cause(on_wire), nullptr);
  EXPECT_EQ(first_node_in(on_wire), NodeId(0xa));
  EXPECT_EQ(display_text_of(on_wire),
            "duplicate member ID or cloned data directory: node a is already running in another process, which is "
            "connected to node b");
  EXPECT_EQ(display_text_of("timed out"), "timed out");
}

}  // namespace
}  // namespace quorate::health
