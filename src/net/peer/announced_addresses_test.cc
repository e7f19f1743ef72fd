#include "net/peer/announced_addresses.h"

#include <gtest/gtest.h>

#include "net/peer/meshes_for_test.h"

namespace quorate::peer::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The name of node 1 resolves. Nodes 2 and 3 have moved to 10.0.0.2 and 10.0.0.3, and their names lead nowhere.
class MovedPeers : public MeshTest {
 protected:
  MeshConfig moved(std::uint64_t self, std::uint64_t instance = 1) {
    MeshConfig with = config(NodeId(self), instance, {NodeId(self % 3 + 1), NodeId((self + 1) % 3 + 1)});
    with.gossips = true;
    with.uses_detours = uses_detours;
    if (self != 1) {
      with.listen_addresses = {"10.0.0." + std::to_string(self) + ":2380"};
    }
    return with;
  }
  void start_all() {
    one = start(moved(1));
    two = start(moved(2));
    three = start(moved(3));
  }
  bool are_linked_directly() { return two->link(NodeId(3)).up && two->link(NodeId(3)).relay.is_none(); }

  bool uses_detours = false;
  std::unique_ptr<Node> three;
};

TEST_F(MovedPeers, FindEachOtherThroughAThirdMemberAndThenDoWithoutIt) {
  start_all();
  network.run(seconds(1));
  ASSERT_TRUE(are_linked_directly());
  one.reset();
  network.black_hole = true;
  network.run(seconds(3));
  ASSERT_FALSE(are_linked_directly());
  network.black_hole = false;
  network.run(seconds(3));
  EXPECT_TRUE(are_linked_directly());
}

TEST_F(MovedPeers, ConnectAtOnceWhenTheirRelayStops) {
  uses_detours = true;
  start_all();
  const auto listeners = network.listeners;
  std::erase_if(network.listeners, [](const auto& listener) { return listener.first.starts_with("10."); });
  network.run(seconds(3));
  ASSERT_EQ(two->link(NodeId(3)).relay, NodeId(1));
  network.listeners = listeners;
  one.reset();
  network.run(milliseconds(10));
  EXPECT_TRUE(are_linked_directly());
}

TEST_F(MovedPeers, NeverGreetAnotherProcessAtTheAddressAndForgetIt) {
  start_all();
  network.run(seconds(1));
  one.reset();
  MeshConfig stranger = moved(3);
  stranger.cluster = ClusterId(7);
  for (const MeshConfig& other : {stranger, moved(3, /*instance=*/2)}) {
    three.reset();
    network.deliver();
    two->log.clear();
    network.connects.clear();
    three = start(other);
    network.run(seconds(10));
    EXPECT_TRUE(two->log.empty() && three->log.empty());
    EXPECT_GT(network.connects["10.0.0.3:2380"], 0);
    EXPECT_LE(network.connects["10.0.0.3:2380"], 10);
  }
  network.run(AnnouncedAddresses::kLifetime);
  network.connects.clear();
  network.run(seconds(10));
  EXPECT_EQ(network.connects["10.0.0.3:2380"], 0);
}

TEST_F(MovedPeers, KeepToAConfiguredIpAddress) {
  start_all();
  two->mesh->set_peer({NodeId(3), "10.9.9.3:2380"});
  three->mesh->set_peer({NodeId(2), "10.9.9.2:2380"});
  network.run(seconds(5));
  EXPECT_FALSE(are_linked_directly());
}

TEST(AnnouncedAddresses, AMemberReplacesOnlyItsOwnHint) {
  const AnnouncedAddress honest{"10.0.0.3", Incarnation(4)};
  AnnouncedAddresses addresses;
  EXPECT_TRUE(addresses.note(NodeId(1), honest, Instant()));
  EXPECT_FALSE(addresses.note(NodeId(1), honest, Instant()));
  addresses.note(NodeId(3), honest, Instant());
  for (int i = 0; i < 100; ++i) {
    addresses.note(NodeId(2), {"10.6.6." + std::to_string(i), Incarnation(9)}, Instant());
  }
  EXPECT_EQ(addresses.current(Instant()), (std::vector<AnnouncedAddress>{{"10.6.6.99", Incarnation(9)}, honest}));
}

TEST(AnnouncedAddresses, GossipCarriesOnlyIpAddresses) {
  const auto with = [](const std::string& ip) {
    return Gossip{.links = {{.node = NodeId(2), .incarnation = Incarnation(1), .ip = ip}}, .ip = ip};
  };
  for (const char* const ip : {"10.0.0.1", "fd00::1"}) {
    EXPECT_EQ(decode_gossip(encode_gossip(with(ip))), with(ip));
  }
  for (const char* const other : {"example.com", "10.0.0.1:22", "unix:/run/x", "fe80::1%eth0"}) {
    EXPECT_EQ(decode_gossip(encode_gossip(with(other))), with("")) << other;
  }
}

TEST(AnnouncedAddresses, ANodeAnnouncesAnAddressAtWhichItListens) {
  const auto announced = [](const std::vector<std::string>& listening) {
    return ip_to_announce("10.0.0.1", listening);
  };
  EXPECT_EQ(announced({"tls:0.0.0.0:2380"}), "10.0.0.1");
  EXPECT_EQ(announced({"pod-1:2380"}), "10.0.0.1");
  EXPECT_EQ(announced({"10.1.0.1:2380", "10.0.0.1:2380"}), "10.0.0.1");
  EXPECT_EQ(announced({"127.0.0.1:2380", "tls:[fd00::1]:2380"}), "fd00::1");
}

}  // namespace
}  // namespace quorate::peer::test
