// Tests when a mesh suspects a silent peer, and how its timeout adapts.

#include <gtest/gtest.h>

#include "net/peer/framing/frame.h"
#include "net/peer/handshake.h"
#include "net/peer/meshes_for_test.h"

namespace quorate::peer::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Nodes 1 and 3 suspect early. Node 2 goes silent: it connects to node 3, and node 1 connects to it.
class SuspicionTest : public MeshTest {
 protected:
  SuspicionTest() {
    MeshConfig first = config(NodeId(1), 11, {NodeId(2), NodeId(3)});
    MeshConfig third = config(NodeId(3), 33, {NodeId(1), NodeId(2)});
    first.suspects_early = third.suspects_early = true;
    one = start(first);
    two = start(config(NodeId(2), 22, {NodeId(1), NodeId(3)}));
    three = start(third);
    network.run(seconds(3));
    one->log = two->log = three->log = {};
  }
  /// Loses all frames of the process with this incarnation.
  void silence(std::uint64_t incarnation) {
    network.bend = [incarnation](const std::string& chunk) {
      FrameReader reader(kMaxHandshakeBytes);
      reader.add(Buffer::copy_of(chunk));
      Frame frame;
      EXPECT_EQ(reader.next(frame), FrameReader::Found::frame);
      return frame.sender == Incarnation(incarnation) ? std::vector<std::string>() : std::vector{chunk};
    };
  }
  std::unique_ptr<Node> three;
};

TEST_F(SuspicionTest, ASilentPeerIsSuspectedOnceAndItsLinkStaysUp) {
  silence(22);
  network.run(milliseconds(149));
  EXPECT_TRUE(one->log.empty());
  network.run(milliseconds(101));
  EXPECT_EQ(one->log, std::vector<std::string>{"suspected 2"});
  network.run(milliseconds(600));
  EXPECT_EQ(one->log, std::vector<std::string>{"suspected 2"});
  EXPECT_EQ(three->log, one->log);
}

TEST_F(SuspicionTest, ANodeWithAFixedTimeOutSuspectsNobody) {
  silence(11);
  network.run(milliseconds(850));
  EXPECT_TRUE(two->log.empty());
  EXPECT_EQ(two->link(NodeId(1)).timeout, seconds(1));
}

TEST_F(SuspicionTest, AWrongSuspicionLengthensTheTimeOutOfAllLinks) {
  EXPECT_EQ(one->link(NodeId(3)).timeout, milliseconds(250));
  silence(22);
  network.run(milliseconds(300));
  network.bend = nullptr;
  network.run(seconds(100));
  EXPECT_EQ(one->link(NodeId(2)).wrong_suspicions, 1U);
  EXPECT_EQ(one->link(NodeId(3)).timeout, seconds(1));
}

TEST_F(SuspicionTest, OneMissingHeartbeatLengthensTheTimeOutOfItsLink) {
  silence(22);
  network.run(milliseconds(100));
  network.bend = nullptr;
  network.run(seconds(1));
  EXPECT_TRUE(one->log.empty());
  EXPECT_EQ(one->link(NodeId(2)).timeout, milliseconds(400));
  EXPECT_EQ(one->link(NodeId(3)).timeout, milliseconds(250));
}

TEST_F(SuspicionTest, ANodeThatHearsNobodySuspectsNobody) {
  network.black_hole = true;
  network.run(milliseconds(850));
  EXPECT_TRUE(one->log.empty());
}

TEST_F(SuspicionTest, ANodeThatWasPausedSuspectsNobody) {
  silence(22);
  loop.advance_to(loop.now() + milliseconds(500));
  network.run(milliseconds(300));
  EXPECT_TRUE(one->log.empty());
  EXPECT_TRUE(three->log.empty());
}

}  // namespace
}  // namespace quorate::peer::test
