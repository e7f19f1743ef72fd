#pragma once
// Nodes that have only a mesh, on a fake network.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "net/peer/fake_network_for_test.h"
#include "net/peer/mesh.h"

namespace quorate::peer::test {

inline constexpr ClusterId kCluster(0xabc);

inline std::string address_of(NodeId node) { return "n" + std::to_string(node.value()) + ":2380"; }

/// One node: its mesh and the events that it got.
struct Node : MeshEvents, TraceSink {
  Node(FakeLoop& loop_, FakeNetwork& network_) : loop(loop_), network(network_) {}
  ~Node() override {
    std::erase_if(network.listeners, [this](const auto& listener) {
      return dynamic_cast<void*>(listener.second) == dynamic_cast<void*>(mesh.get());
    });
  }

  void on_message(NodeId from, Channel channel, GroupId group, Buffer message) override {
    EXPECT_TRUE(mesh->is_up(from));
    messages.push_back(std::to_string(from.value()) + (channel == Channel::consensus ? " consensus " : " service ") +
                       std::to_string(group.value()) + ": " + std::string(message.view()));
  }
  void on_peer_up(NodeId node, Incarnation incarnation) override {
    log.push_back("up " + std::to_string(node.value()) + " instance " + std::to_string(incarnation.value()));
  }
  void on_peer_down(NodeId node, Incarnation incarnation, std::string_view reason) override {
    EXPECT_FALSE(mesh->is_up(node));
    log.push_back("down " + std::to_string(node.value()) + " instance " + std::to_string(incarnation.value()) + ": " +
                  std::string(reason));
  }
  void on_peer_suspected(NodeId node) override { log.push_back("suspected " + std::to_string(node.value())); }
  void on_peer_rejected(NodeId node, std::string_view reason) override {
    log.push_back("rejected " + std::to_string(node.value()) + ": " + std::string(reason));
  }
  void on_quorum_claim(NodeId, QuorumClaim claim) override { received_claim = claim; }
  [[nodiscard]] std::optional<QuorumClaim> quorum_claim_for(NodeId) const override { return own_claim; }
  void on_removed(std::string_view reason) override { log.push_back("removed: " + std::string(reason)); }
  Buffer describe_members(std::string_view joining) override {
    return Buffer::copy_of("the members" + (joining.empty() ? "" : " for " + std::string(joining)));
  }
  void trace(const TraceEvent& event) override { ++traces[std::string(event.name)]; }

  bool send(NodeId to, std::string_view text, Channel channel = Channel::consensus) {
    const Buffer part = Buffer::copy_of(text);
    return mesh->send(to, channel, GroupId(1), {&part, 1});
  }
  [[nodiscard]] LinkStatus link(NodeId to) const {
    for (const LinkStatus& status : mesh->links()) {
      if (status.node == to) {
        return status;
      }
    }
    return {};
  }

  FakeLoop& loop;
  FakeNetwork& network;
  CountingEntropy entropy;
  KnownIncarnations known_incarnations;
  std::vector<std::string> messages;
  std::vector<std::string> log;
  std::map<std::string, int> traces;
  std::optional<QuorumClaim> own_claim;
  std::optional<QuorumClaim> received_claim;
  std::unique_ptr<Mesh> mesh;
};

class MeshTest : public testing::Test {
 protected:
  MeshConfig config(NodeId self, std::uint64_t instance, std::vector<NodeId> peers) {
    MeshConfig result;
    result.cluster = kCluster;
    result.self = self;
    result.instance.incarnation = Incarnation(instance);
    result.listen_addresses = {address_of(self)};
    for (const NodeId peer : peers) {
      result.peers.push_back({peer, address_of(peer)});
    }
    return result;
  }
  std::unique_ptr<Node> start(MeshConfig with) {
    auto node = std::make_unique<Node>(loop, network);
    node->mesh =
        Mesh::start(std::move(with), loop, loop, node->entropy, network, node->known_incarnations, *node, *node)
            .value();
    return node;
  }
  void start_pair() {
    one = start(config(NodeId(1), 11, {NodeId(2)}));
    two = start(config(NodeId(2), 22, {NodeId(1)}));
    network.run(std::chrono::seconds(2));
    ASSERT_TRUE(one->mesh->is_up(NodeId(2)));
    ASSERT_TRUE(two->mesh->is_up(NodeId(1)));
    one->log.clear();
    two->log.clear();
  }
  FakeLoop loop;
  FakeNetwork network{loop};
  std::unique_ptr<Node> one, two;
};

}  // namespace quorate::peer::test
