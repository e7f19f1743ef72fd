// Two meshes on a path with a rate, a delay and an unlimited queue. Like TCP, it holds bytes during an outage.

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "net/peer/meshes_for_test.h"

namespace quorate::peer::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class SlowLinkTest : public MeshTest {
 protected:
  static constexpr std::size_t kMegabyte = 1'000'000;
  static constexpr Duration kTick = milliseconds(2);

  struct Queued {
    FakeStream* to = nullptr;
    Instant from;
    std::string bytes;
  };

  void start_path(std::size_t bytes_per_second, Duration one_way) {
    rate = bytes_per_second;
    delay = one_way;
    network.carry = [this](FakeStream* to, std::string bytes) {
      carried += bytes.size();
      queue.push_back({to, loop.now() + delay, std::move(bytes)});
    };
    one = start(config(NodeId(1), 11, {NodeId(2)}));
    two = start(config(NodeId(2), 22, {NodeId(1)}));
    run(seconds(2));
    ASSERT_TRUE(one->mesh->is_up(NodeId(2)) && two->mesh->is_up(NodeId(1)));
    one->log.clear();
    two->log.clear();
    carried = 0;
  }
  /// Each direction of each connection has the whole rate.
  void run(Duration span) {
    for (const Instant end = loop.now() + span; loop.now() < end;) {
      network.run(kTick);
      std::erase_if(queue, [this](const Queued& queued) { return !network.alive(queued.to); });
      std::map<FakeStream*, std::size_t> used;
      for (std::size_t i = 0; i < queue.size() && queue[i].from <= loop.now() && !network.black_hole; ++i) {
        FakeStream* const to = queue[i].to;
        const std::size_t allowed = std::ranges::count(stalled, to) > 0 ? 0 : rate * 2 / 1000 - used[to];
        const std::string part = queue[i].bytes.substr(0, allowed);
        queue[i].bytes.erase(0, part.size());
        used[to] += part.size();
        network.arrive(to, part);
      }
      std::erase_if(queue, [](const Queued& queued) { return queued.bytes.empty(); });
      network.deliver();
    }
  }
  /// Returns how long it took until node 2 had `count` messages.
  Duration run_until_received(std::size_t count) {
    const Instant began = loop.now();
    while (two->messages.size() < count && loop.now() < began + seconds(100)) {
      run(kTick);
    }
    return loop.now() - began;
  }
  bool send(GroupId group, const std::string& text) {
    const Buffer part = Buffer::copy_of(text);
    return one->mesh->send(NodeId(2), Channel::consensus, group, {&part, 1});
  }
  /// Returns the time that an urgent message takes. No other message may arrive meanwhile.
  Duration time_of_urgent_message() {
    const Buffer part = Buffer::copy_of("vote");
    EXPECT_TRUE(one->mesh->send_urgent(NodeId(2), Channel::consensus, GroupId(1), {&part, 1}));
    const Duration time = run_until_received(two->messages.size() + 1);
    EXPECT_TRUE(two->messages.back() == "1 consensus 1: vote");
    return time;
  }
  /// Sends messages of many sizes, and returns what node 2 must get.
  std::vector<std::string> send_numbered(std::size_t count) {
    std::vector<std::string> expected;
    for (std::size_t i = 0; i < count; ++i) {
      const std::string text = std::to_string(i) + std::string(i * i * 997 % 30'000, static_cast<char>('a' + i % 26));
      EXPECT_TRUE(send(GroupId(1), text));
      expected.push_back("1 consensus 1: " + text);
    }
    return expected;
  }

  std::size_t rate = 0;
  Duration delay{};
  std::deque<Queued> queue;
  std::vector<FakeStream*> stalled;  ///< these get no bytes
  std::size_t carried = 0;
};

TEST_F(SlowLinkTest, UrgentMessagesOvertakeBulkDataForAsLongAsItFlows) {
  start_path(375'000, milliseconds(15));
  ASSERT_TRUE(send(GroupId(1), std::string(15 * kMegabyte, 'x')));
  for (int i = 0; i < 25; ++i) {
    run(seconds(1));
    EXPECT_LT(time_of_urgent_message(), milliseconds(300)) << i;
  }
  EXPECT_TRUE(one->log.empty() && two->log.empty());
  EXPECT_GT(one->link(NodeId(2)).saturated, seconds(25));
  EXPECT_EQ(two->link(NodeId(1)).saturated, Duration());
  EXPECT_TRUE(two->link(NodeId(1)).is_peer_saturated && !one->link(NodeId(2)).is_peer_saturated);
}

TEST_F(SlowLinkTest, BulkDataFillsThePathAndCrossesItOnce) {
  start_path(1'000'000, milliseconds(70));
  ASSERT_TRUE(send(GroupId(1), std::string(15 * kMegabyte, 'x')));
  EXPECT_LT(run_until_received(1), seconds(17));
  EXPECT_LT(carried, 15 * kMegabyte * 102 / 100);
}

TEST_F(SlowLinkTest, AFullWayBackDoesNotCloseTheWindow) {
  start_path(375'000, milliseconds(100));
  ASSERT_TRUE(two->send(NodeId(1), std::string(10 * kMegabyte, 'y')));
  run(seconds(2));
  ASSERT_TRUE(send(GroupId(1), std::string(kMegabyte, 'x')));
  EXPECT_LT(run_until_received(1), seconds(4));
  ASSERT_TRUE(send(GroupId(1), std::string(10 * kMegabyte, 'x')));
  for (int i = 0; i < 22; ++i) {
    run(seconds(1));
    EXPECT_LT(time_of_urgent_message(), milliseconds(800)) << i;
  }
}

TEST_F(SlowLinkTest, TheWindowAdaptsWhenThePathGetsLongerUnderLoad) {
  start_path(500'000, milliseconds(1));
  ASSERT_TRUE(send(GroupId(1), std::string(15 * kMegabyte, 'x')));
  run(seconds(1));
  delay = milliseconds(150);
  run(seconds(15));
  const std::uint64_t before = one->link(NodeId(2)).acknowledged_bytes;
  run(seconds(4));
  EXPECT_GT(one->link(NodeId(2)).acknowledged_bytes - before, 4 * rate * 9 / 10);
}

TEST_F(SlowLinkTest, AFastPastDoesNotOpenTheWindowOfASlowPath) {
  start_path(100 * kMegabyte, milliseconds(1));
  ASSERT_TRUE(send(GroupId(1), std::string(5 * kMegabyte, 'x')));
  run(seconds(1));
  rate = 375'000;
  ASSERT_TRUE(send(GroupId(1), std::string(kMegabyte, 'x')));
  run(milliseconds(10));
  EXPECT_LT(time_of_urgent_message(), milliseconds(300));
}

TEST_F(SlowLinkTest, TheRoundTripForChoosingLeadersIgnoresTheLinksOwnQueue) {
  start_path(250'000, milliseconds(15));
  for (std::size_t sent = 1; sent <= 50; ++sent) {
    ASSERT_TRUE(send(GroupId(1), std::string(30'000, 'x')));
    run_until_received(sent);
    EXPECT_LT(one->mesh->own_gossip().links.at(0).round_trip, milliseconds(60));
    EXPECT_LT(two->mesh->own_gossip().links.at(0).round_trip, milliseconds(60));
  }
}

TEST_F(SlowLinkTest, OneGroupDoesNotStarveAnother) {
  start_path(375'000, milliseconds(15));
  while (send(GroupId(1), std::string(kMegabyte, 'x'))) {
  }
  run(milliseconds(500));
  ASSERT_TRUE(send(GroupId(2), std::string(20'000, 'y')));
  EXPECT_LT(run_until_received(1), milliseconds(500));
  EXPECT_TRUE(two->messages[0].starts_with("1 consensus 2: y"));
}

TEST_F(SlowLinkTest, ASilentLinkIsDownButKeepsItsConnection) {
  start_path(375'000, milliseconds(15));
  const std::vector<std::string> expected = send_numbered(50);
  run(milliseconds(300));
  network.black_hole = true;
  run(milliseconds(1100));
  EXPECT_FALSE(one->mesh->is_up(NodeId(2)) || two->mesh->is_up(NodeId(1)));
  EXPECT_FALSE(send(GroupId(1), "refused"));
  run(seconds(4));
  network.black_hole = false;
  run(seconds(4));
  EXPECT_TRUE(two->messages == expected);
  EXPECT_EQ(one->link(NodeId(2)).losses, 1U);
  EXPECT_EQ(one->link(NodeId(2)).closed_connections, 0U);
}

TEST_F(SlowLinkTest, NewConnectionsLoseNoMessageAndRepeatNone) {
  start_path(375'000, milliseconds(15));
  const std::vector<std::string> expected = send_numbered(100);
  for (int i = 0; i < 12; ++i) {
    run(milliseconds(250 + 7 * i));
    if (!network.streams.empty()) {
      network.close(network.streams.back(), env::CloseReason::reset);
    }
  }
  run(seconds(6));
  EXPECT_GT(one->traces["peer.frames_repeated"], 2);
  EXPECT_TRUE(two->messages == expected);
}

TEST_F(SlowLinkTest, AConnectionThatWorksReplacesOneThatHangs) {
  start_path(375'000, milliseconds(15));
  stalled = network.streams;
  const std::vector<std::string> expected = send_numbered(3);
  run(milliseconds(1050));
  while (std::ranges::all_of(stalled, [this](FakeStream* stream) { return network.alive(stream); })) {
    run(kTick);
  }
  stalled.clear();  // a new stream may get the same address
  EXPECT_LT(run_until_received(3), seconds(1));
  EXPECT_TRUE(two->messages == expected);
  EXPECT_GT(one->traces["peer.silent_connection_replaced"] + two->traces["peer.silent_connection_replaced"], 0);
}

TEST_F(SlowLinkTest, ALongOutageClosesTheConnectionAndDropsTheMessages) {
  start_path(375'000, milliseconds(15));
  ASSERT_TRUE(send(GroupId(1), std::string(kMegabyte, 'x')));
  run(milliseconds(300));
  network.black_hole = true;
  run(seconds(kSilenceLimitsUntilClose + 1));
  EXPECT_EQ(one->link(NodeId(2)).closed_connections, 1U);
  EXPECT_EQ(one->link(NodeId(2)).queued_bytes, 0U);
  network.black_hole = false;
  run(seconds(4));
  const std::vector<std::string> expected = send_numbered(5);
  run(seconds(4));
  EXPECT_TRUE(two->messages == expected);
}

TEST_F(SlowLinkTest, ARestartedPeerReplacesASilentOneAndGetsNoOldMessages) {
  start_path(375'000, milliseconds(15));
  network.black_hole = true;
  ASSERT_TRUE(send(GroupId(1), "for the old process"));
  two.reset();
  run(milliseconds(1500));
  network.black_hole = false;
  two = start(config(NodeId(2), 23, {NodeId(1)}));
  run(milliseconds(700));
  EXPECT_EQ(one->log.back(), "up 2 instance 23");
  EXPECT_TRUE(two->messages.empty());
}

}  // namespace
}  // namespace quorate::peer::test
