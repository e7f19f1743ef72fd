#include "net/peer/mesh.h"

#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "net/peer/fake_network_for_test.h"
#include "net/peer/framing/frame.h"
#include "net/peer/handshake.h"
#include "net/peer/members_query.h"
#include "net/peer/meshes_for_test.h"

namespace quorate::peer::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// A client that sends whatever a test wants.
struct Stranger : env::StreamEvents {
  void on_opened() override {}
  void on_bytes(Buffer bytes) override { got += bytes.view(); }
  void on_drained() override {}
  void on_closed(env::CloseReason, std::string_view) override { closed = true; }
  void say(const std::string& bytes) const {
    const Buffer chunk = Buffer::copy_of(bytes);
    stream->send({&chunk, 1});
  }
  /// The refusal that it received.
  [[nodiscard]] Refusal refusal() const {
    FrameReader reader(kMaxHandshakeBytes);
    reader.add(Buffer::copy_of(got));
    Frame response;
    EXPECT_EQ(reader.next(response), FrameReader::Found::frame);
    EXPECT_EQ(response.type, FrameType::refusal);
    return decode_refusal(response.body.view()).value_or(Refusal{});
  }

  std::unique_ptr<env::Stream> stream;
  std::string got;
  bool closed = false;
};

std::string frame_bytes(FrameType type, Incarnation sender, std::string_view body) {
  FrameBatch batch;
  const Buffer part = Buffer::copy_of(body);
  batch.add(Frame{.type = type, .sender = sender}, {&part, 1});
  return std::string(batch.chunks()[0].view());
}

std::string hello_bytes(Hello hello) {
  hello.runs_as = kNewestVersion;
  return frame_bytes(FrameType::hello, hello.instance.incarnation, encode_hello(hello));
}

TEST_F(MeshTest, HeartbeatsMeasureTheOffsetOfThePeersClock) {
  struct ClockAhead : env::Clock {
    explicit ClockAhead(const FakeLoop& the_loop) : real(the_loop) {}
    [[nodiscard]] Instant now() const override { return real.now(); }
    [[nodiscard]] WallTime wall() const override { return {real.wall().unix_ms + ahead_ms}; }
    const FakeLoop& real;
    std::int64_t ahead_ms = 5000;
  } clock(loop);
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  two = std::make_unique<Node>(loop, network);
  two->mesh = Mesh::start(config(NodeId(2), 22, {NodeId(1)}), loop, clock, two->entropy, network,
                          two->known_incarnations, *two, *two)
                  .value();
  network.run(seconds(1));
  EXPECT_EQ(one->mesh->links()[0].clock_offset, seconds(5));
  EXPECT_EQ(two->mesh->links()[0].clock_offset, -seconds(5));
  clock.ahead_ms = std::numeric_limits<std::int64_t>::max();
  network.run(seconds(1));
  EXPECT_GT(one->mesh->links()[0].clock_offset, std::chrono::years(1)) << "an impossible time does not overflow";
  EXPECT_LT(two->mesh->links()[0].clock_offset, -std::chrono::years(1));
  two.reset();  // must be destroyed before its clock
}

TEST_F(MeshTest, TheSmallerIdConnectsAndBothComeUp) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  network.run(seconds(1));
  EXPECT_EQ(network.connects[address_of(NodeId(1))], 0);
  EXPECT_EQ(network.connects[address_of(NodeId(2))], 1);
  EXPECT_EQ(one->log, std::vector<std::string>{"up 2 instance 22"});
  EXPECT_EQ(two->log, std::vector<std::string>{"up 1 instance 11"});
}

TEST_F(MeshTest, MessagesArriveWithChannelGroupAndBytes) {
  start_pair();
  const std::vector<Buffer> parts = {Buffer::copy_of("head "), Buffer::copy_of(std::string(2000, 'b')),
                                     Buffer::copy_of(" tail")};
  EXPECT_TRUE(one->mesh->send(NodeId(2), Channel::service, GroupId(9), parts));
  EXPECT_TRUE(two->send(NodeId(1), "back"));
  EXPECT_FALSE(one->send(NodeId(3), "nobody"));
  network.deliver();
  EXPECT_EQ(two->messages, std::vector<std::string>{"1 service 9: head " + std::string(2000, 'b') + " tail"});
  EXPECT_EQ(one->messages, std::vector<std::string>{"2 consensus 1: back"});
}

TEST_F(MeshTest, MessagesOfAnIterationLeaveInOneSendAndArriveTogether) {
  start_pair();
  const std::size_t chunks = network.chunks;
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(one->send(NodeId(2), std::to_string(i)));
  }
  network.deliver();
  EXPECT_EQ(network.chunks, chunks + 1);
  ASSERT_EQ(two->messages.size(), 100U);
  EXPECT_EQ(two->messages[99], "1 consensus 1: 99");
}

TEST_F(MeshTest, AnotherClusterIsRefusedOnBothSidesOnce) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  MeshConfig other = config(NodeId(2), 22, {NodeId(1)});
  other.cluster = ClusterId(0xdef);
  two = start(other);
  network.run(seconds(10));
  const std::string text = "wrong cluster: node 1 belongs to cluster abc, node 2 to cluster def";
  EXPECT_EQ(one->log, std::vector<std::string>{"rejected 2: " + text});
  EXPECT_EQ(two->log, std::vector<std::string>{"rejected 1: " + text});
  EXPECT_EQ(one->link(NodeId(2)).last_error.text, text);
  EXPECT_EQ(one->link(NodeId(2)).last_error.refusal, RefusalCode::wrong_cluster);
  EXPECT_LE(network.connects[address_of(NodeId(2))], 21);  // it waits half a second to a second between attempts
}

TEST_F(MeshTest, ARecycledAddressIsRefused) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  MeshConfig other = config(NodeId(3), 33, {NodeId(1)});
  other.listen_addresses = {address_of(NodeId(2))};
  auto three = start(other);
  network.run(seconds(3));
  EXPECT_EQ(one->log, (std::vector<std::string>{"rejected 2: wrong node: node 1 looked for node 2 where node 3 answers",
                                                "rejected 3: unknown node: 3 is not a member that node 1 knows"}));
  EXPECT_FALSE(three->mesh->is_up(NodeId(1)));
}

TEST_F(MeshTest, AnUnknownNodeIsRefused) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  two = start(config(NodeId(2), 22, {NodeId(3)}));
  network.run(seconds(1));
  EXPECT_EQ(one->log, std::vector<std::string>{"rejected 2: unknown node: 1 is not a member that node 2 knows"});
}

TEST_F(MeshTest, ANewcomerIsRefusedAndNotRecordedWhileTheMemberResponds) {
  start_pair();
  for (const std::uint64_t incarnation : {10U, 12U}) {
    MeshConfig with = config(NodeId(1), incarnation, {NodeId(2)});
    with.listen_addresses = {"clone:2380"};
    const auto copy = start(with);
    network.run(seconds(3));
    EXPECT_TRUE(one->log.empty());
    EXPECT_EQ(two->known_incarnations.find(NodeId(1))->incarnation, Incarnation(11));
    const std::string reason = duplicate_refusal(NodeId(1), NodeId(2)).text;
    EXPECT_EQ(copy->log, std::vector<std::string>{"rejected 2: " + reason});
    EXPECT_EQ(two->log, std::vector<std::string>{"rejected 1: " + reason});
  }
}

TEST_F(MeshTest, AStartingNodeTriesTheAddressOfAMemberBeforeItAcceptsANewcomer) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  network.run(seconds(3));
  const MeshConfig with = config(NodeId(2), 22, {NodeId(1)});
  two = start(with);
  (void)two->known_incarnations.record(NodeId(1), config(NodeId(1), 11, {}).instance);
  Stranger copy;
  copy.stream = network.connect(address_of(NodeId(2)), copy);
  network.deliver();
  copy.say(hello_bytes({.cluster = kCluster, .from = NodeId(1), .to = NodeId(2), .instance = {Incarnation(12)}}));
  network.run(seconds(3));
  EXPECT_EQ(two->known_incarnations.find(NodeId(1))->incarnation, Incarnation(11));
  EXPECT_TRUE(one->mesh->is_up(NodeId(2)));
  EXPECT_EQ(copy.refusal().code, RefusalCode::duplicate);
}

// The old process has ended without a reset, and one of its frames arrives late.
TEST_F(MeshTest, ARestartedMemberWaitsUntilItsOldLinkHasTimedOut) {
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  Stranger old;
  old.stream = network.connect(address_of(NodeId(2)), old);
  network.deliver();
  const std::string heartbeat = frame_bytes(FrameType::heartbeat, Incarnation(11), std::string(24, '\0'));
  old.say(hello_bytes({.cluster = kCluster, .from = NodeId(1), .to = NodeId(2), .instance = {Incarnation(11)}}));
  old.say(heartbeat);
  network.deliver();
  one = start(config(NodeId(1), 12, {NodeId(2)}));
  network.run(milliseconds(100));
  old.say(heartbeat);
  network.run(milliseconds(800));
  EXPECT_EQ(two->log, std::vector<std::string>{"up 1 instance 11"});
  network.run(seconds(2));
  EXPECT_EQ(two->log.back(), "up 1 instance 12");
  EXPECT_EQ(one->log, std::vector<std::string>{"up 2 instance 22"});
}

TEST_F(MeshTest, AnOlderIncarnationIsRefused) {
  start_pair();
  one.reset();
  network.run(seconds(2));
  one = start(config(NodeId(1), 10, {NodeId(2)}));
  network.run(seconds(1));
  const std::string reason =
      "duplicate member ID or stale data directory: node 1 runs with incarnation 10, node 2 already knows "
      "incarnation 11";
  EXPECT_EQ(one->log, std::vector<std::string>{"rejected 2: " + reason});
  EXPECT_EQ(two->log.back(), "rejected 1: " + reason);
}

// C-12: the refused node learns why, whichever id it has.
TEST_F(MeshTest, AKnownNodeWithAnotherDataDirectoryIsRefused) {
  for (const NodeId lost : {NodeId(1), NodeId(2)}) {
    const NodeId whole = lost == NodeId(1) ? NodeId(2) : NodeId(1);
    const auto observer = std::make_unique<Node>(loop, network);
    ASSERT_TRUE(observer->known_incarnations.record(lost, {Incarnation(22), 7, 1}));
    observer->mesh = Mesh::start(config(whole, 12, {lost}), loop, loop, observer->entropy, network,
                                 observer->known_incarnations, *observer, *observer)
                         .value();
    MeshConfig with = config(lost, 99, {whole});
    with.instance.data_dir_id = 8;
    const std::unique_ptr<Node> refused = start(with);
    network.run(seconds(5));
    EXPECT_FALSE(observer->mesh->is_up(lost));
    EXPECT_FALSE(refused->mesh->is_up(whole));
    ASSERT_EQ(refused->log.size(), 1U) << "its groups never saw a link";
    ASSERT_EQ(observer->log.size(), 1U);
    const std::string reason =
        "lost data: node " + std::to_string(lost.value()) + " previously had a different data directory";
    EXPECT_TRUE(refused->log[0].starts_with("rejected " + std::to_string(whole.value()) + ": " + reason));
    EXPECT_TRUE(observer->log[0].starts_with("rejected " + std::to_string(lost.value()) + ": " + reason));
  }
}

// F-P6: of two copies that were started equally often, the first one to connect is accepted.
TEST_F(MeshTest, ACopyWithTheSameIncarnationIsRefused) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  for (const std::uint64_t start_of : {5, 6}) {
    MeshConfig with = config(NodeId(2), 22, {NodeId(1)});
    with.instance.start = start_of;
    two = start(with);
    network.run(seconds(3));
    EXPECT_EQ(two->mesh->is_up(NodeId(1)), start_of == 5);
    two.reset();
    network.listeners.erase(address_of(NodeId(2)));
    network.run(seconds(2));
  }
  EXPECT_EQ(one->log.back(),
            "rejected 2: duplicate member ID or stale data directory: node 2 runs with incarnation 22, node 1 "
            "already knows another process with it");
}

TEST_F(MeshTest, AVersionThatDoesNotFitIsRefusedNamingBoth) {
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  Stranger future;
  future.stream = network.connect(address_of(NodeId(2)), future);
  network.deliver();
  Hello hello{.version = 9, .oldest_version = 8, .cluster = kCluster, .from = NodeId(1), .to = NodeId(2)};
  hello.instance.incarnation = Incarnation(1);
  future.say(hello_bytes(hello));
  network.deliver();
  EXPECT_EQ(future.refusal().text, "node 1 speaks peer protocol 8 to 9, node 2 speaks 1");
  network.run(seconds(2));
  EXPECT_TRUE(future.closed);
}

TEST_F(MeshTest, EachSideKnowsAsWhichVersionTheOtherRuns) {
  constexpr Version kLater = kNewestVersion + 1;
  MeshConfig newer = config(NodeId(2), 22, {NodeId(1)});
  newer.version = kLater;
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  two = start(newer);
  network.run(seconds(1));
  EXPECT_EQ(one->link(NodeId(2)).version, kLater);
  EXPECT_EQ(two->link(NodeId(1)).version, kNewestVersion);
  EXPECT_EQ(two->link(NodeId(1)).oldest_cluster_version, kOldestVersion);
  EXPECT_EQ(lowest_version(kLater, two->mesh->links()), kNewestVersion);
  one.reset();
  network.run(seconds(2));
  EXPECT_EQ(lowest_version(kLater, two->mesh->links()), kLater) << "a peer without a link does not count";
}

TEST_F(MeshTest, AnUnsupportedReleaseIsRefusedAtAnyClusterVersion) {
  for (const std::uint64_t old : {1U, 2U}) {
    const NodeId newer(3 - old);
    MeshConfig older = config(NodeId(old), 11, {newer});
    older.version = kOldestVersion - 1;
    one = start(older);
    two = start(config(newer, 22, {NodeId(old)}));
    network.run(seconds(10));
    const std::string text = unsupported_release_refusal(NodeId(old)).text;
    EXPECT_EQ(one->log, std::vector<std::string>{"rejected " + std::to_string(newer.value()) + ": " + text});
    EXPECT_EQ(two->log, std::vector<std::string>{"rejected " + std::to_string(old) + ": " + text});
    one.reset();
    two.reset();
  }
}

// A member may run an older program until the cluster's version is raised. After that it is refused on either side.
TEST_F(MeshTest, AnOldProgramIsRefusedWhenTheClustersVersionIsRaised) {
  for (const std::uint64_t old : {1U, 2U}) {
    const NodeId newer(3 - old);
    MeshConfig older = config(NodeId(old), 11, {newer});
    older.version = 7;
    one = start(older);
    two = start(config(newer, 22, {NodeId(old)}));
    network.run(seconds(2));
    ASSERT_TRUE(one->mesh->is_up(newer));
    two->mesh->set_cluster_version(8);
    EXPECT_TRUE(two->mesh->is_up(NodeId(old))) << "only handshakes are checked";
    one.reset();
    older.instance.incarnation = Incarnation(12);
    one = start(older);
    network.run(seconds(10));
    const std::string text = "outdated binary: node " + std::to_string(old) +
                             " runs as version 7, and the cluster has version 8 because all its members were "
                             "upgraded; start node " +
                             std::to_string(old) + " with the newer binary";
    EXPECT_EQ(one->log, std::vector<std::string>{"rejected " + std::to_string(newer.value()) + ": " + text});
    EXPECT_EQ(two->log.back(), "rejected " + std::to_string(old) + ": " + text);
    one.reset();
    older.instance.incarnation = Incarnation(13);
    older.version = 8;
    one = start(older);
    network.run(seconds(10));
    EXPECT_TRUE(one->mesh->is_up(newer));
    one.reset();
    two.reset();
  }
}

TEST_F(MeshTest, AnOlderConnectionOfTheSameIncarnationIsRefusedQuietly) {
  start_pair();
  Stranger late;
  late.stream = network.connect(address_of(NodeId(2)), late);
  network.deliver();
  Hello hello{.cluster = kCluster, .from = NodeId(1), .to = NodeId(2), .instance = {Incarnation(11)}};
  hello.attempt = 1;  // the attempt of the link that is up
  late.say(hello_bytes(hello));
  network.deliver();
  EXPECT_EQ(late.refusal().code, RefusalCode::older_attempt);
  EXPECT_TRUE(two->log.empty());
  Stranger newer;
  newer.stream = network.connect(address_of(NodeId(2)), newer);
  network.deliver();
  hello.attempt = 100;
  newer.say(hello_bytes(hello));
  network.deliver();
  EXPECT_EQ(two->log, (std::vector<std::string>{"down 1 instance 11: connected again"}));
  newer.say(frame_bytes(FrameType::heartbeat, hello.instance.incarnation, std::string(24, '\0')));
  network.deliver();
  EXPECT_EQ(two->log.back(), "up 1 instance 11") << "it sent a frame, so it has accepted";
}

TEST_F(MeshTest, AnOlderProgramWithTheGreaterIdHasToWait) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  Stranger eager;
  eager.stream = network.connect(address_of(NodeId(1)), eager);
  network.deliver();
  eager.say(hello_bytes({.cluster = kCluster, .from = NodeId(2), .to = NodeId(1), .instance = {Incarnation(22)}}));
  network.deliver();
  EXPECT_EQ(eager.refusal().code, RefusalCode::wrong_side);
  EXPECT_FALSE(one->mesh->is_up(NodeId(2)));
}

TEST_F(MeshTest, OneWorkingAddressIsEnoughForALink) {
  struct Silent : env::AcceptEvents {
    env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view) override {
      streams.push_back(std::move(stream));
      return events;
    }
    Stranger events;
    std::vector<std::unique_ptr<env::Stream>> streams;
  } silent;
  ASSERT_TRUE(network.listen("silent:2380", silent));
  for (const char* stale : {"nobody:2380", "silent:2380"}) {
    MeshConfig with = config(NodeId(1), 11, {});
    with.peers = {{NodeId(2), stale}};
    with.silence_limit = seconds(30);  // its own hello gets no response
    one = start(with);
    two = start(config(NodeId(2), 22, {NodeId(1)}));
    network.run(seconds(2));
    EXPECT_TRUE(one->send(NodeId(2), "there"));
    EXPECT_TRUE(two->send(NodeId(1), "back"));
    network.run(seconds(60));
    EXPECT_EQ(one->log, std::vector<std::string>{"up 2 instance 22"}) << stale;
    EXPECT_EQ(two->log, std::vector<std::string>{"up 1 instance 11"}) << stale;
    EXPECT_EQ(one->messages.size() + two->messages.size(), 2U);
    one.reset();
    two.reset();
  }
}

TEST_F(MeshTest, TheGreaterIdIsCheckedWhenItConnects) {
  MeshConfig with = config(NodeId(1), 11, {});
  with.peers = {{NodeId(2), "nobody:2380"}};
  one = start(with);
  ASSERT_TRUE(one->known_incarnations.record(NodeId(2), {Incarnation(22), 7, 1}));
  with = config(NodeId(2), 99, {NodeId(1)});
  with.instance.data_dir_id = 8;
  two = start(with);
  network.run(seconds(10));
  ASSERT_EQ(two->log.size(), 1U);
  EXPECT_TRUE(two->log[0].starts_with("rejected 1: lost data: node 2")) << two->log[0];
  EXPECT_FALSE(one->mesh->is_up(NodeId(2)));
}

TEST_F(MeshTest, TwoHellosThatCrossLeaveOneLink) {
  one = start(config(NodeId(1), 11, {}));
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  loop.advance_to(loop.next_deadline());  // node 2 connects
  one->mesh->set_peer({NodeId(2), address_of(NodeId(2))});
  network.deliver();
  EXPECT_TRUE(one->mesh->is_up(NodeId(2)));
  network.run(seconds(10));
  EXPECT_EQ(one->log, std::vector<std::string>{"up 2 instance 22"});
  EXPECT_EQ(two->log, std::vector<std::string>{"up 1 instance 11"});
  EXPECT_EQ(network.streams.size(), 2U);
}

TEST_F(MeshTest, AStreamWithLimitsOfItsOwnMayTakeLongToOpen) {
  network.black_hole = true;
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  MembersQuery members_query(loop, loop, network, [] {});
  members_query.send_query({"slow:2380"}, seconds(1));
  const std::vector<FakeStream*> opening = network.streams;
  for (FakeStream* stream : opening) {
    stream->has_limits = stream->has_tls = true;
  }
  network.run(seconds(20));
  ASSERT_EQ(network.streams, opening);
  for (FakeStream* stream : opening) {
    stream->events->on_opened();
  }
  network.run(seconds(20));  // the peer checks the certificate
  EXPECT_EQ(network.connects[address_of(NodeId(2))], 1);
  EXPECT_TRUE(members_query.outcomes().empty());
  network.run(seconds(11));
  EXPECT_GT(network.connects[address_of(NodeId(2))], 1);
  EXPECT_EQ(members_query.outcomes().size(), 1U);
}

TEST_F(MeshTest, MessagesBeforeTheHandshakeAreIgnored) {
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  Stranger rude;
  rude.stream = network.connect(address_of(NodeId(2)), rude);
  network.deliver();
  FrameBatch batch;
  Frame frame;
  frame.channel = 1;
  frame.sender = Incarnation(11);
  const Buffer part = Buffer::copy_of("let me in");
  batch.add(frame, {&part, 1});
  rude.say(std::string(batch.chunks()[0].view()));
  network.deliver();
  EXPECT_TRUE(two->messages.empty());
  EXPECT_TRUE(two->log.empty());
  batch.clear();
  const Buffer large = Buffer::copy_of(std::string(kMaxHandshakeBytes + 1, 'x'));
  batch.add(frame, {&large, 1});
  rude.say(std::string(batch.chunks()[0].view()) + std::string(large.view()));
  network.deliver();
  EXPECT_TRUE(rude.closed);
}

TEST_F(MeshTest, AFrameThatOvertakesTheResponseToAHelloIsIgnored) {
  network.bend = [this](const std::string& chunk) {
    const std::string early = frame_bytes(FrameType::heartbeat, Incarnation(22), std::string(24, '\0'));
    const bool is_response = network.chunks == 2;
    return is_response ? std::vector{early, chunk} : std::vector{chunk};
  };
  start_pair();
  EXPECT_EQ(one->traces["peer.early_frame"], 1);
  EXPECT_EQ(network.connects[address_of(NodeId(2))], 1);
}

TEST_F(MeshTest, ATruncatedHeartbeatEndsTheConnection) {
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  Stranger peer;
  peer.stream = network.connect(address_of(NodeId(2)), peer);
  network.deliver();
  peer.say(hello_bytes({.cluster = kCluster, .from = NodeId(1), .to = NodeId(2), .instance = {Incarnation(11)}}));
  peer.say(frame_bytes(FrameType::heartbeat, Incarnation(11), std::string(24, '\0')));
  network.deliver();
  ASSERT_TRUE(two->mesh->is_up(NodeId(1)));
  peer.say(frame_bytes(FrameType::heartbeat, Incarnation(11), std::string(23, '\0')));
  network.deliver();
  EXPECT_TRUE(peer.closed);
  EXPECT_EQ(two->link(NodeId(1)).damaged_frames, 1U);
}

TEST_F(MeshTest, ANewIncarnationReplacesTheOldAndItsMessagesAreIgnored) {
  start_pair();
  one.reset();
  network.deliver();
  auto again = start(config(NodeId(1), 12, {NodeId(2)}));
  network.deliver();
  EXPECT_EQ(two->log, (std::vector<std::string>{"down 1 instance 11: closed by the other side", "up 1 instance 12"}));
  // A late message of the old instance arrives.
  FrameBatch batch;
  Frame frame;
  frame.channel = 1;
  frame.group = GroupId(1);
  frame.sender = Incarnation(11);
  const Buffer part = Buffer::copy_of("ghost");
  batch.add(frame, {&part, 1});
  FakeStream* at_two = nullptr;
  for (FakeStream* candidate : network.streams) {
    at_two = candidate;  // accepted last
  }
  network.arrive(at_two, std::string(batch.chunks()[0].view()));
  EXPECT_TRUE(two->messages.empty());
  EXPECT_EQ(two->link(NodeId(1)).stale_frames, 1U);
  EXPECT_TRUE(two->mesh->is_up(NodeId(1)));
}

TEST_F(MeshTest, SilenceIsPeerDownAfterTheLimit) {
  start_pair();
  network.black_hole = true;
  network.run(milliseconds(899));
  EXPECT_TRUE(one->mesh->is_up(NodeId(2)));
  network.run(milliseconds(201));
  ASSERT_FALSE(one->log.empty());
  EXPECT_EQ(one->log[0].substr(0, 24), "down 2 instance 22: sile");
  ASSERT_FALSE(two->log.empty());
  EXPECT_EQ(two->log[0].substr(0, 24), "down 1 instance 11: sile");
  const Duration unreachable = two->link(NodeId(1)).unreachable;
  network.run(seconds(3));
  EXPECT_EQ(two->link(NodeId(1)).unreachable, unreachable + seconds(3)) << "also on the node that does not connect";
  EXPECT_EQ(two->link(NodeId(1)).losses, 1U);
  network.black_hole = false;
  network.run(seconds(5));
  EXPECT_EQ(one->log.back(), "up 2 instance 22");
  EXPECT_EQ(two->log.back(), "up 1 instance 11");
}

TEST_F(MeshTest, AConnectionThatHangsIsATimeOut) {
  network.black_hole = true;
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  network.run(milliseconds(1100));
  EXPECT_EQ(one->link(NodeId(2)).last_error.text, "timed out");
}

TEST_F(MeshTest, ListensOnAllItsAddresses) {
  MeshConfig with = config(NodeId(1), 11, {NodeId(2)});
  with.listen_addresses.emplace_back("another:1");
  one = start(with);
  EXPECT_TRUE(network.listeners.contains(address_of(NodeId(1))));
  EXPECT_TRUE(network.listeners.contains("another:1"));
}

TEST_F(MeshTest, AnIdleLinkStaysUpAndKnowsItsRoundTrip) {
  start_pair();
  const std::size_t chunks = network.chunks;
  network.run(seconds(60));
  EXPECT_TRUE(one->log.empty());
  EXPECT_TRUE(two->log.empty());
  EXPECT_NEAR(static_cast<double>(network.chunks - chunks), 1200, 20);  // one heartbeat and its response per 100 ms
  const LinkStatus link = one->link(NodeId(2));
  EXPECT_GT(link.round_trips.count(), 550U);
  EXPECT_LT(link.unreachable, seconds(2)) << "only before the first connection";
}

TEST_F(MeshTest, AResetIsPeerDownAtOnceAndTheNextConnectionFollowsSoon) {
  start_pair();
  network.close(network.streams.back(), env::CloseReason::reset);
  EXPECT_EQ(one->log, std::vector<std::string>{"down 2 instance 22: reset by the other side"});
  EXPECT_EQ(two->log, std::vector<std::string>{"down 1 instance 11: reset by the other side"});
  EXPECT_FALSE(one->send(NodeId(2), "lost"));
  EXPECT_EQ(one->link(NodeId(2)).dropped_frames, 1U);
  network.run(milliseconds(11));
  EXPECT_EQ(one->log.back(), "up 2 instance 22");
}

TEST_F(MeshTest, BackOffGrowsWithJitterAndIsShortWhileTheHostResponds) {
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  network.run(seconds(10));
  EXPECT_EQ(one->link(NodeId(2)).last_error.text, "refused");
  const int refused = network.connects[address_of(NodeId(2))];
  EXPECT_GE(refused, 60);   // at most 125 ms apart
  EXPECT_LE(refused, 170);  // at least 62 ms, after the first few
  network.black_hole = true;
  network.run(seconds(10));
  const int hanging = network.connects[address_of(NodeId(2))] - refused;
  EXPECT_GE(hanging, 4);
  EXPECT_LE(hanging, 10);
}

TEST_F(MeshTest, AFullQueueDropsAndCounts) {
  MeshConfig small = config(NodeId(1), 11, {NodeId(2)});
  small.max_queue_bytes = 10'000;
  small.max_frame_bytes = 6'000;
  one = start(small);
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  network.run(seconds(1));
  const std::string big(4'900, 'q');
  EXPECT_TRUE(one->send(NodeId(2), big, Channel::service));
  EXPECT_TRUE(one->send(NodeId(2), big, Channel::service));
  EXPECT_FALSE(one->send(NodeId(2), big, Channel::service));
  network.deliver();
  EXPECT_EQ(two->messages.size(), 2U);
  network.streams.front()->unsent = 9'000;  // the network accepts nothing
  network.streams.back()->unsent = 9'000;
  EXPECT_FALSE(one->send(NodeId(2), big, Channel::service));
  EXPECT_TRUE(one->send(NodeId(2), "small"));
  network.streams.front()->unsent = network.streams.back()->unsent = 0;
  EXPECT_FALSE(one->send(NodeId(2), std::string(6'001, 'x')));
  EXPECT_EQ(one->link(NodeId(2)).dropped_frames, 3U);
}

TEST_F(MeshTest, EntriesAndSnapshotsLeaveRoomForOthers) {
  MeshConfig small = config(NodeId(1), 11, {NodeId(2)});
  small.max_queue_bytes = 60'000;
  one = start(small);
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  network.run(seconds(1));
  const std::string big(9'000, 'q');
  EXPECT_TRUE(one->send(NodeId(2), big));
  EXPECT_FALSE(one->send(NodeId(2), big)) << "a quarter of the queue";
  EXPECT_TRUE(one->send(NodeId(2), big, Channel::snapshot)) << "one lane does not keep the others out";
  EXPECT_FALSE(one->send(NodeId(2), big, Channel::snapshot));
  EXPECT_TRUE(one->send(NodeId(2), "a heartbeat"));
  EXPECT_TRUE(one->send(NodeId(2), big, Channel::service));
  network.deliver();
  EXPECT_TRUE(one->send(NodeId(2), std::string(20'000, 'q'))) << "an empty queue takes any frame";
}

TEST_F(MeshTest, LostRepeatedAndSwappedChunksLoseMessagesButNeverBreakTheLink) {
  start_pair();
  CountingEntropy chance;
  std::vector<std::string> held;
  network.bend = [&](const std::string& chunk) -> std::vector<std::string> {
    switch (chance.between(0, 1U << 20) % 7) {
      case 1: return {};
      case 2: return {chunk, chunk};
      case 3: held.push_back(chunk); return {};
      case 5: {
        std::vector<std::string> result = {chunk};
        result.insert(result.end(), held.begin(), held.end());
        held.clear();
        return result;
      }
      default: return {chunk};
    }
  };
  for (int i = 0; i < 700; ++i) {
    one->send(NodeId(2), std::to_string(i));
    network.run(milliseconds(3));
  }
  EXPECT_EQ(one->log, std::vector<std::string>{});
  EXPECT_EQ(two->log, std::vector<std::string>{});
  EXPECT_GT(two->messages.size(), 400U);
  EXPECT_LT(std::set<std::string>(two->messages.begin(), two->messages.end()).size(), 700U);
}

TEST_F(MeshTest, AHandshakeUnderLossSucceedsInTheEnd) {
  std::uint64_t number = 0;
  network.bend = [&](const std::string& chunk) -> std::vector<std::string> {
    if (++number % 3 == 0) {
      return std::vector<std::string>{chunk, chunk};
    }
    if (number < 6) {
      return std::vector<std::string>{};
    }
    return std::vector<std::string>{chunk};
  };
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  network.run(seconds(20));
  EXPECT_TRUE(one->mesh->is_up(NodeId(2)));
  EXPECT_TRUE(two->mesh->is_up(NodeId(1)));
}

TEST_F(MeshTest, ChunksSplitAtEveryByteArriveWhole) {
  std::size_t cut = 0;
  network.bend = [&](const std::string& chunk) -> std::vector<std::string> {
    const std::size_t at = std::min(cut, chunk.size());
    return {chunk.substr(0, at), chunk.substr(at)};
  };
  for (cut = 1; cut < 200; ++cut) {
    start_pair();
    one->send(NodeId(2), "first " + std::to_string(cut));
    one->send(NodeId(2), "second " + std::to_string(cut));
    network.deliver();
    ASSERT_EQ(two->messages.size(), 2U) << "cut at " << cut;
    EXPECT_EQ(two->messages[1], "1 consensus 1: second " + std::to_string(cut));
    one.reset();
    two.reset();
    network.listeners.clear();
  }
}

TEST_F(MeshTest, AFlippedBitAnywhereEndsTheConnectionAndIsCounted) {
  start_pair();
  std::size_t at = 0;
  bool flip = false;
  network.bend = [&](const std::string& chunk) -> std::vector<std::string> {
    if (!flip || chunk.size() <= at) {
      return {chunk};
    }
    flip = false;
    std::string bent = chunk;
    bent[at] = static_cast<char>(bent[at] ^ 0x10);
    return {bent};
  };
  for (at = 0; at < kFrameHeaderBytes + 7; ++at) {
    const std::uint64_t before = two->link(NodeId(1)).damaged_frames;
    flip = true;
    ASSERT_TRUE(one->send(NodeId(2), "payload"));
    network.deliver();
    EXPECT_TRUE(two->messages.empty()) << "byte " << at;
    EXPECT_EQ(two->link(NodeId(1)).damaged_frames, before + 1) << "byte " << at;
    flip = false;
    network.run(seconds(3));
    ASSERT_TRUE(one->mesh->is_up(NodeId(2))) << "byte " << at;
    EXPECT_EQ(std::exchange(two->messages, {}), std::vector<std::string>{"1 consensus 1: payload"}) << "byte " << at;
  }
}

TEST_F(MeshTest, UnknownConnectionsDoNotBlockThePort) {
  start_pair();
  std::vector<Stranger> strangers(200);
  for (Stranger& stranger : strangers) {
    stranger.stream = network.connect(address_of(NodeId(2)), stranger);
    network.deliver();
  }
  const auto open = [&] {
    return std::count_if(strangers.begin(), strangers.end(), [](const Stranger& one_of) { return !one_of.closed; });
  };
  EXPECT_EQ(open(), 64);
  strangers.back().say("GET / HTTP/1.1\r\nHost: example.org\r\n\r\n");
  network.deliver();
  EXPECT_EQ(open(), 63);
  network.run(milliseconds(5100));
  EXPECT_EQ(open(), 0);
  EXPECT_TRUE(one->log.empty());
  EXPECT_TRUE(two->log.empty());
}

TEST_F(MeshTest, ANewPeerIsLinkedAndAMovedOneIsFoundAgain) {
  one = start(config(NodeId(1), 11, {}));
  two = start(config(NodeId(2), 22, {}));
  two->mesh->set_peer({NodeId(1), "nowhere:2380"});
  network.run(seconds(1));
  EXPECT_FALSE(one->mesh->is_up(NodeId(2)));
  one->mesh->set_peer({NodeId(2), "nowhere:2380"});
  network.run(seconds(2));
  EXPECT_FALSE(one->mesh->is_up(NodeId(2)));
  one->mesh->set_peer({NodeId(2), address_of(NodeId(2))});
  network.run(seconds(2));
  EXPECT_TRUE(one->mesh->is_up(NodeId(2)));
  one->mesh->set_peer({NodeId(1), address_of(NodeId(1))});  // itself: nothing happens
  EXPECT_EQ(one->mesh->links().size(), 1U);
}

TEST_F(MeshTest, ARetiredPeerGetsTheLastMessagesAndIsRefusedForGood) {
  start_pair();
  two->mesh->retire(NodeId(1));
  EXPECT_TRUE(two->send(NodeId(1), "the last word"));
  network.run(milliseconds(500));
  EXPECT_EQ(one->messages.size(), 1U);
  EXPECT_TRUE(two->mesh->is_up(NodeId(1)));
  network.run(seconds(3));
  EXPECT_FALSE(two->mesh->is_up(NodeId(1)));
  EXPECT_TRUE(two->mesh->links().empty());
  ASSERT_FALSE(one->log.empty());
  EXPECT_EQ(one->log.back(), "removed: node 1 was removed from cluster abc: it cannot come back under this id");
  two->mesh->set_peer({NodeId(1), address_of(NodeId(1))});
  EXPECT_TRUE(two->mesh->links().empty());
}

TEST_F(MeshTest, ARemovedNodeWithTheGreaterIdLearnsItToo) {
  one = start(config(NodeId(1), 11, {}));
  one->mesh->retire(NodeId(2));
  network.run(seconds(2));
  two = start(config(NodeId(2), 22, {NodeId(1)}));
  network.run(seconds(1));
  ASSERT_FALSE(two->log.empty());
  EXPECT_TRUE(two->log.back().starts_with("removed: ")) << two->log.back();
}

TEST_F(MeshTest, ANodeRemovedBeforeTheStartIsRefused) {
  MeshConfig with = config(NodeId(2), 22, {});
  with.removed = {NodeId(1)};
  two = start(with);
  one = start(config(NodeId(1), 11, {NodeId(2)}));
  network.run(seconds(2));
  ASSERT_FALSE(one->log.empty());
  EXPECT_TRUE(one->log.back().starts_with("removed: ")) << one->log.back();
}

TEST_F(MeshTest, RespondsToAJoiningNodeWithTheMembers) {
  one = start(config(NodeId(1), 11, {}));
  bool done = false;
  MembersQuery members_query(loop, loop, network, [&done] { done = true; });
  members_query.send_query({address_of(NodeId(1)), "nobody:2380"}, seconds(3));
  network.run(seconds(4));
  ASSERT_TRUE(done);
  ASSERT_EQ(members_query.outcomes().size(), 2U);
  for (const MembersQuery::Outcome& outcome : members_query.outcomes()) {
    EXPECT_EQ(outcome.response.has_value(), outcome.address == address_of(NodeId(1))) << outcome.address;
    if (outcome.response) {
      EXPECT_EQ(outcome.response->view(), "the members");
    }
  }
}

TEST_F(MeshTest, AQuestionMayAskToBeAdded) {
  one = start(config(NodeId(1), 11, {}));
  MembersQuery members_query(loop, loop, network, [] {});
  members_query.join_as("http://new:2888");
  members_query.send_query({address_of(NodeId(1))}, seconds(3));
  network.run(seconds(4));
  ASSERT_EQ(members_query.outcomes().size(), 1U);
  EXPECT_EQ(members_query.outcomes().front().response.value().view(), "the members for http://new:2888");
}

TEST_F(MeshTest, AnImpossibleConfigurationIsRefused) {
  Node node(loop, network);
  const auto try_start = [&](MeshConfig with) {
    return Mesh::start(std::move(with), loop, loop, node.entropy, network, node.known_incarnations, node, node);
  };
  EXPECT_EQ(try_start(config(NodeId(1), 1, {NodeId(2), NodeId(2)})).error().text,
            "node id 2 appears twice in the cluster");
  EXPECT_FALSE(try_start(config(NodeId(1), 1, {NodeId(1)})));
  EXPECT_FALSE(try_start(config(NodeId(1), 0, {NodeId(2)})));
}

TEST_F(MeshTest, NodesThatHaveForkedExchangeTheirQuorumClaims) {
  const auto start_with_claim = [this](NodeId self, NodeId other) {
    MeshConfig with = config(self, 1, {other});
    with.checks_history = true;
    std::unique_ptr<Node> node = start(std::move(with));
    node->own_claim = QuorumClaim{.is_intact = self == NodeId(1)};
    return node;
  };
  one = start_with_claim(NodeId(1), NodeId(2));
  two = start_with_claim(NodeId(2), NodeId(1));
  network.run(std::chrono::seconds(2));
  EXPECT_FALSE(one->received_claim || two->received_claim);

  one->mesh->exclude(NodeId(2), fork_refusal(NodeId(1), NodeId(2), {}));
  two->mesh->exclude(NodeId(1), fork_refusal(NodeId(1), NodeId(2), {}));
  network.run(std::chrono::seconds(5));
  EXPECT_EQ(one->received_claim, two->own_claim);
  EXPECT_EQ(two->received_claim, one->own_claim);
}

TEST_F(MeshTest, HeartbeatsOfAPeerThatReadsNothingGetNoResponse) {
  start_pair();
  const std::uint64_t sent = two->link(NodeId(1)).sent_bytes;
  for (FakeStream* stream : network.streams) {
    stream->unsent = MeshConfig().max_queue_bytes + 1;
  }
  network.run(std::chrono::milliseconds(500));
  EXPECT_EQ(two->link(NodeId(1)).sent_bytes, sent);
}

}  // namespace
}  // namespace quorate::peer::test
