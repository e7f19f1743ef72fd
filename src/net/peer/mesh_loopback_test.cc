// The mesh over real sockets: three nodes on one loop, loopback only.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "env/posix/entropy.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "net/peer/mesh.h"

namespace quorate::peer {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct LiveNode : MeshEvents, TraceSink {
  explicit LiveNode(posix::EventLoop& loop) : transport(loop) {}

  void on_message(NodeId from, Channel, GroupId group, Buffer message) override {
    ++received;
    last = std::move(message);
    if (on_receive) {
      on_receive(from, group);
    }
  }
  void on_peer_up(NodeId node, Incarnation) override { up[node] = true; }
  void on_peer_down(NodeId node, Incarnation, std::string_view reason) override {
    up[node] = false;
    down_reason[node] = reason;
  }
  void on_peer_rejected(NodeId, std::string_view reason) override { ADD_FAILURE() << reason; }
  void on_removed(std::string_view reason) override { ADD_FAILURE() << reason; }
  Buffer describe_members(std::string_view /*joining*/) override { return {}; }
  void trace(const TraceEvent&) override {}

  posix::TcpTransport transport;
  posix::SystemEntropy entropy;
  KnownIncarnations known_incarnations;
  std::map<NodeId, bool> up;
  std::map<NodeId, std::string> down_reason;
  std::size_t received = 0;
  Buffer last;
  std::function<void(NodeId, GroupId)> on_receive;
  std::unique_ptr<Mesh> mesh;
};

class MeshLoopbackTest : public testing::Test {
 protected:
  static constexpr std::size_t kNodes = 3;

  void SetUp() override {
    // Finds free ports by listening on them for a moment.
    struct Nobody : env::AcceptEvents {
      env::StreamEvents& on_accepted(std::unique_ptr<env::Stream>, std::string_view) override { std::abort(); }
    } nobody;
    posix::TcpTransport probe(*loop);
    for (std::size_t i = 0; i < kNodes; ++i) {
      ASSERT_TRUE(probe.listen("127.0.0.1:0", nobody));
      addresses.push_back("127.0.0.1:" + std::to_string(probe.last_port()));
    }
  }
  void start(std::size_t index, std::uint64_t instance) {
    MeshConfig config;
    config.cluster = ClusterId(5);
    config.self = NodeId(index + 1);
    config.instance.incarnation = Incarnation(instance);
    config.silence_limit = seconds(30);  // the machine may be busy
    config.listen_addresses = {addresses[index]};
    for (std::size_t i = 0; i < kNodes; ++i) {
      if (i != index) {
        config.peers.push_back({NodeId(i + 1), addresses[i]});
      }
    }
    nodes[index] = std::make_unique<LiveNode>(*loop);
    LiveNode& node = *nodes[index];
    Result<std::unique_ptr<Mesh>> mesh =
        Mesh::start(config, *loop, *loop, node.entropy, node.transport, node.known_incarnations, node, node);
    ASSERT_TRUE(mesh) << mesh.error().text;
    node.mesh = std::move(*mesh);
  }
  bool run_until(const std::function<bool()>& done, Duration limit = seconds(60)) {
    const Instant end = loop->now() + limit;
    while (!done() && loop->now() < end) {
      loop->run_once(milliseconds(10));
    }
    return done();
  }
  bool all_up() {
    for (const auto& node : nodes) {
      for (const LinkStatus& link : node->mesh->links()) {
        if (!link.up) {
          return false;
        }
      }
    }
    return true;
  }

  std::unique_ptr<posix::EventLoop> loop = posix::EventLoop::make().value();
  std::vector<std::string> addresses;
  std::unique_ptr<LiveNode> nodes[kNodes];
};

TEST_F(MeshLoopbackTest, ThreeNodesConnectLoseOneAndAcceptItAgain) {
  for (std::size_t i = 0; i < kNodes; ++i) {
    start(i, 1);
  }
  ASSERT_TRUE(run_until([&] { return all_up(); }));

  // In both directions; small messages, and one larger than any block.
  std::string large(3U << 20, '\0');
  for (std::size_t i = 0; i < large.size(); ++i) {
    large[i] = static_cast<char>(i * 2654435761U >> 9);
  }
  const std::vector<Buffer> parts = {Buffer::copy_of("head"), Buffer::copy_of(large), Buffer::copy_of("tail")};
  ASSERT_TRUE(nodes[2]->mesh->send(NodeId(1), Channel::service, GroupId(7), parts));
  ASSERT_TRUE(run_until([&] { return nodes[0]->received == 1; }));
  EXPECT_TRUE(nodes[0]->last.view() == "head" + large + "tail");

  nodes[1].reset();  // closes its sockets, as the death of its process would
  ASSERT_TRUE(run_until([&] { return !nodes[0]->up[NodeId(2)] && !nodes[2]->up[NodeId(2)]; }));
  // TCP says "reset" if the dead process had not read everything, for example a heartbeat.
  const std::string& reason = nodes[0]->down_reason[NodeId(2)];
  EXPECT_TRUE(reason == "closed by the other side" || reason == "reset by the other side") << reason;

  start(1, 2);
  ASSERT_TRUE(run_until([&] { return all_up(); }));
}

TEST_F(MeshLoopbackTest, MessagesStreamInBatches) {
  for (std::size_t i = 0; i < kNodes; ++i) {
    start(i, 1);
  }
  ASSERT_TRUE(run_until([&] { return all_up(); }));
  // Each message gets a response. A window of 100 keeps both directions busy.
  constexpr std::size_t kMessages = 20'000;
  const Buffer body = Buffer::copy_of(std::string(300, 'm'));
  std::size_t sent = 0;
  const auto send_next = [&] {
    if (sent < kMessages) {
      ++sent;
      ASSERT_TRUE(nodes[0]->mesh->send(NodeId(2), Channel::consensus, GroupId(1), {&body, 1}));
    }
  };
  nodes[1]->on_receive = [&](NodeId from, GroupId group) {
    ASSERT_TRUE(nodes[1]->mesh->send(from, Channel::consensus, group, {&body, 1}));
  };
  nodes[0]->on_receive = [&](NodeId, GroupId) { send_next(); };
  for (int i = 0; i < 100; ++i) {
    send_next();
  }
  ASSERT_TRUE(run_until([&] { return nodes[0]->received == kMessages; }, seconds(60)));
  EXPECT_EQ(nodes[1]->received, kMessages);
  for (const LinkStatus& link : nodes[0]->mesh->links()) {
    EXPECT_EQ(link.dropped_frames + link.damaged_frames + link.stale_frames, 0U);
    EXPECT_GT(link.round_trip, Duration::zero());
  }
}

TEST_F(MeshLoopbackTest, ATakenPortIsAnErrorThatNamesIt) {
  start(0, 1);
  LiveNode second(*loop);
  MeshConfig config;
  config.cluster = ClusterId(5);
  config.self = NodeId(9);
  config.instance.incarnation = Incarnation(1);
  config.listen_addresses = {addresses[0]};
  const auto mesh =
      Mesh::start(config, *loop, *loop, second.entropy, second.transport, second.known_incarnations, second, second);
  ASSERT_FALSE(mesh);
  EXPECT_EQ(mesh.error().code, ErrorCode::busy);
  EXPECT_NE(mesh.error().text.find("is in use by"), std::string::npos) << mesh.error().text;
}

}  // namespace
}  // namespace quorate::peer
