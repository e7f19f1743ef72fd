#include "simulator/scenarios/sequence_diagram.h"

#include <gtest/gtest.h>

namespace quorate::scenarios {
namespace {

using Kind = NodeEvent::Kind;

class SequenceDiagramTest : public ::testing::Test {
 protected:
  static NodeEvent event(Kind kind, std::uint64_t node, std::uint64_t other = 0, std::string text = "word") {
    return {.kind = kind, .node = NodeId(node), .other = NodeId(other), .text = std::move(text)};
  }
  static NodeEvent role(std::uint64_t node, consensus::Role role) {
    return {.kind = Kind::role, .node = NodeId(node), .role = role, .text = std::string(name_of(role))};
  }
  std::string drawn(const NodeEvent& event) {
    lines_.clear();
    diagram_.draw(event);
    diagram_.flush();
    return lines_.empty() ? "" : lines_.back();
  }
  void start_all() {
    for (const std::uint64_t node : {1, 2, 3}) {
      diagram_.note(event(Kind::began, node));
    }
  }

  std::vector<std::string> lines_;
  SequenceDiagram diagram_{{NodeId(1), NodeId(2), NodeId(3)},
                           [this](std::string_view line) { lines_.emplace_back(line); }};
};

TEST_F(SequenceDiagramTest, ALaneShowsTheRoleAndNothingWhileTheNodeIsDown) {
  EXPECT_EQ(drawn(event(Kind::trace_point, 2)), "                  n2   word");
  start_all();
  diagram_.note(role(1, consensus::Role::leader));
  diagram_.note(role(3, consensus::Role::learner));
  EXPECT_EQ(drawn(event(Kind::trace_point, 2)), "#     |     :     n2   word");
  EXPECT_EQ(drawn(role(2, consensus::Role::candidate)), "#     !     :     n2 candidate");
  EXPECT_EQ(drawn(event(Kind::ended, 1)), "*     !     :     n1 word");
  EXPECT_EQ(drawn(event(Kind::trace_point, 2)), "      !     :     n2   word");
}

TEST_F(SequenceDiagramTest, ArrowsCrossTheLanesBetween) {
  start_all();
  EXPECT_EQ(drawn(event(Kind::arrived, 3, 1)), "o-----+----->     n3 gets from n1: word");
  EXPECT_EQ(drawn(event(Kind::arrived, 1, 3)), "<-----+-----o     n1 gets from n3: word");
  EXPECT_EQ(drawn(event(Kind::lost, 1, 2)), "o-----x     |     n1 -> n2: word");
  diagram_.note(event(Kind::ended, 2));
  EXPECT_EQ(drawn(event(Kind::missed, 2, 1, "is down")), "o-----x     |     n2 is down");
}

TEST_F(SequenceDiagramTest, AMessageToSeveralNodesIsOneLine) {
  start_all();
  diagram_.draw(event(Kind::sent, 1, 2));
  diagram_.draw(event(Kind::sent, 1, 3));
  EXPECT_TRUE(lines_.empty());
  diagram_.draw(event(Kind::sent, 1, 2, "other"));
  ASSERT_EQ(lines_.size(), 1U);
  EXPECT_EQ(lines_[0], "o     |     |     n1 -> n2 n3: word");
  diagram_.flush();
  EXPECT_EQ(lines_.back(), "o     |     |     n1 -> n2: other");
}

TEST_F(SequenceDiagramTest, EventsWithoutANodeAndUnknownNodesDrawNoMark) {
  start_all();
  EXPECT_EQ(drawn(event(Kind::said, 0, 0, "the network heals")), "|     |     |     the network heals");
  EXPECT_EQ(drawn(event(Kind::said, 9)), "|     |     |     n9 word");
}

}  // namespace
}  // namespace quorate::scenarios
