#include "net/peer/detours.h"

#include <gtest/gtest.h>

#include "net/peer/heartbeat.h"
#include "net/peer/meshes_for_test.h"

namespace quorate::peer::test {
namespace {

using std::chrono::seconds;

class DetourTest : public MeshTest {
 protected:
  /// Nodes in a line: each has the right addresses only for its neighbours.
  void start_line(std::uint64_t count, std::uint64_t without_detours = 0) {
    start_nodes(count, without_detours, [](auto self, auto other) { return other + 1 == self || other == self + 1; });
  }
  template <class Reaches>
  void start_nodes(std::uint64_t count, std::uint64_t without_detours, Reaches reaches) {
    nodes.clear();
    network.deliver();  // the fake knows streams by their addresses, which new ones may reuse
    for (std::uint64_t self = 1; self <= count; ++self) {
      MeshConfig with = config(NodeId(self), self, {});
      with.gossips = true;
      with.uses_detours = self != without_detours;
      for (std::uint64_t other = 1; other <= count; ++other) {
        if (other != self) {
          with.peers.push_back({NodeId(other), reaches(self, other) ? address_of(NodeId(other)) : "cut:1"});
        }
      }
      nodes.push_back(start(with));
    }
    network.run(seconds(3));
  }
  Node& node(std::uint64_t id) { return *nodes.at(id - 1); }

  std::vector<std::unique_ptr<Node>> nodes;
};

TEST_F(DetourTest, CarriesMessagesOfAnySizeInBothDirections) {
  start_line(3);
  ASSERT_EQ(node(1).link(NodeId(3)).relay, NodeId(2));
  ASSERT_EQ(node(3).link(NodeId(1)).relay, NodeId(2));
  const std::string large(MeshConfig().max_frame_bytes, 'x');
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(node(3).send(NodeId(1), large));
    network.run(seconds(1));
  }
  ASSERT_TRUE(node(1).send(NodeId(3), "hello"));
  network.deliver();
  EXPECT_EQ(node(3).messages, std::vector<std::string>{"1 consensus 1: hello"});
  EXPECT_TRUE(node(1).messages == std::vector(3, "3 consensus 1: " + large));
  EXPECT_TRUE(node(2).messages.empty());
  EXPECT_EQ(node(1).link(NodeId(3)).losses, 0U);
}

TEST_F(DetourTest, UnacknowledgedBytesCountAsQueued) {
  start_line(3);
  network.black_hole = true;
  const std::string megabyte(1U << 20, 'x');
  int sent = 0;
  for (; sent < 100 && node(1).send(NodeId(3), megabyte); ++sent) {
    network.deliver();
  }
  EXPECT_LE(sent, 17);
}

TEST_F(DetourTest, HasOnlyOneRelay) {
  start_line(4);
  network.run(seconds(10));
  EXPECT_TRUE(node(1).mesh->is_up(NodeId(3)) && node(2).mesh->is_up(NodeId(4)));
  EXPECT_FALSE(node(1).mesh->is_up(NodeId(4)));
}

TEST_F(DetourTest, NeedsTheConsentOfAllThreeNodes) {
  for (const std::uint64_t refusing : {1U, 2U, 3U}) {
    start_line(3, refusing);
    EXPECT_FALSE(node(1).mesh->is_up(NodeId(3))) << refusing;
  }
}

TEST_F(DetourTest, EndsAtOnceWhenTheTargetOrTheRelayIsKilled) {
  for (const std::uint64_t killed : {3U, 2U}) {
    start_line(3);
    nodes[killed - 1].reset();
    network.deliver();
    EXPECT_FALSE(node(1).mesh->is_up(NodeId(3))) << killed;
  }
}

TEST_F(DetourTest, OnlyASteadyDirectConnectionReplacesIt) {
  start_line(3);
  node(1).mesh->set_peer({NodeId(3), address_of(NodeId(3))});
  for (int i = 0; i < 5; ++i) {  // the direct path works for two seconds at a time
    network.run(seconds(2));
    network.bend = [](const std::string& chunk) {
      return chunk[4] == static_cast<char>(FrameType::probe) ? std::vector<std::string>() : std::vector{chunk};
    };
    network.run(seconds(1));
    network.bend = nullptr;
  }
  EXPECT_EQ(node(1).link(NodeId(3)).losses, 0U);
  network.run(seconds(6));
  EXPECT_TRUE(node(1).mesh->is_up(NodeId(3)));
  EXPECT_EQ(node(1).link(NodeId(3)).relay, NodeId());
  EXPECT_EQ(node(3).link(NodeId(1)).relay, NodeId());
  EXPECT_EQ(node(1).link(NodeId(3)).losses, 1U);
}

TEST_F(DetourTest, ProbesOfTheDirectPathCostLittle) {
  start_line(3);
  std::size_t bytes = 0;
  network.bend = [&bytes](const std::string& chunk) {
    bytes += chunk[4] == static_cast<char>(FrameType::probe) ? chunk.size() : 0;
    return std::vector{chunk};
  };
  node(1).mesh->set_peer({NodeId(3), address_of(NodeId(3))});
  network.run(seconds(6));
  EXPECT_TRUE(node(1).mesh->is_up(NodeId(3)) && node(1).link(NodeId(3)).relay.is_none());
  EXPECT_LT(bytes, 100'000U);
}

TEST_F(DetourTest, ALargeClusterReplacesAKilledRelayAlthoughItGossipsRarely) {
  start_nodes(17, 0, [](auto self, auto other) { return self + other != 3; });
  for (int killed = 0; killed < 3; ++killed) {
    const NodeId relay = node(1).link(NodeId(2)).relay;
    ASSERT_FALSE(relay.is_none()) << killed;
    ASSERT_TRUE(node(1).mesh->is_up(NodeId(2)) && node(2).mesh->is_up(NodeId(1))) << killed;
    nodes[relay.value() - 1].reset();
    network.run(seconds(3));
  }
}

TEST_F(DetourTest, GossipGrowsLinearlyWithTheNumberOfPeers) {
  const auto idle_bytes_per_link = [this](std::uint64_t count) {
    start_nodes(count, 0, [](auto, auto) { return true; });
    EXPECT_EQ(node(2).mesh->gossip_of(NodeId(1))->links.size(), count - 1) << "postponed changes are sent";
    const std::uint64_t before = node(1).link(NodeId(2)).sent_bytes;
    network.run(seconds(12));
    return node(1).link(NodeId(2)).sent_bytes - before;
  };
  EXPECT_LE(idle_bytes_per_link(33), idle_bytes_per_link(16));
}

TEST(Gossip, IsReadBackFromAHeartbeat) {
  const Gossip gossip{true, {{NodeId(2), Incarnation(7), std::chrono::microseconds(300), seconds(9), true}}, "well"};
  const Buffer body = encode_heartbeat({.sent_at = 1, .gossip = encode_gossip(gossip)});
  EXPECT_EQ(decode_gossip(decode_heartbeat(body.view())->gossip), gossip);
  EXPECT_TRUE(decode_heartbeat(body.view().substr(0, body.size() - 1))->gossip.empty());
  EXPECT_FALSE(decode_gossip("\x1A\x02\x08"));
}

}  // namespace
}  // namespace quorate::peer::test
