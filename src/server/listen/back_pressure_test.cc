// Clients of a port whose memory is short, with and without a client thread.

#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "server/listen/client_threads_for_test.h"
#include "simulator/fakes/heap_in_use_for_test.h"

namespace quorate::server {
namespace {

class BackPressure : public testing::TestWithParam<bool>, protected TwoSides {
 protected:
  static constexpr std::string_view kEcho = "/test.Service/Echo";
  static constexpr std::string_view kHold = "/test.Service/Hold";
  static constexpr std::string_view kChat = "/test.Service/Chat";

  BackPressure() { handler_.keeps_messages = false; }

  Remote& open(bool speaks_http2 = true, std::string_view address = "10.0.0.1:1") {
    Remote& remote = remotes_.emplace_back();
    remote.speaks_http2 = speaks_http2;
    auto stream = std::make_unique<Remote::Stream>(remote);
    if (const bool has_thread = GetParam(); has_thread) {
      remote.events = &thread_side_.on_accepted(std::move(stream), address);
    } else {
      remote.events = &listener_.on_accepted(std::move(stream), address);
    }
    return remote;
  }
  void pass_seconds(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      thread_.pass(std::chrono::seconds(1));
      settle();
      loop_.pass(std::chrono::seconds(1));
      settle();
    }
  }
  std::size_t answer_held() {
    const std::vector<rpc::Call*> held = std::exchange(handler_.held, {});
    for (rpc::Call* call : held) {
      call->finish(rpc::Code::ok);
    }
    settle();
    return held.size();
  }
  /// Uses up the share for large requests, until answer_held().
  Remote& reserve_all() {
    Remote& remote = open();
    for (int i = 0; i < 3; ++i) {
      remote.client.unary(kHold, large_);
    }
    settle();
    return remote;
  }

  const std::string large_ = std::string(900'000, 'v');
};

TEST_P(BackPressure, InterleavedLargeRequestsAreAllServedWithinTheLimit) {
  for (int connection = 0; connection < 3; ++connection) {
    Remote& remote = open();
    for (int i = 0; i < 10; ++i) {
      remote.client.unary(kHold, large_);
    }
  }
  settle();
  std::size_t served = 0;
  while (!handler_.held.empty()) {
    EXPECT_LE(memory_.bytes(), kMemoryBytes);
    served += answer_held();
  }
  EXPECT_EQ(served, 30U);
  EXPECT_EQ(memory_.bytes(rpc::ClientMemory::Account::reserved), 0U);
}

TEST_P(BackPressure, SmallMessagesPassAndOurPauseIsNoTimeout) {
  Remote& remote = reserve_all();
  const auto waiting = remote.client.unary(kEcho, large_);
  const auto stream = remote.client.open(kChat);
  remote.client.send(stream, large_);
  const auto page = remote.client.open("/page", {{"content-type", "text/plain"}});
  remote.client.send_raw(page, large_);
  remote.client.half_close(page);
  Remote& old = open(false);
  old.unread = "POST /page HTTP/1.0\r\nContent-Length: 900000\r\n\r\n" + large_;
  pass_seconds(100);

  const auto small = remote.client.unary(kEcho, "renew");
  remote.client.ping();
  settle();
  EXPECT_EQ(remote.client.response(small).status(), "0");
  EXPECT_EQ(remote.client.ping_acks, 1);
  EXPECT_FALSE(remote.client.response(waiting).is_closed);
  EXPECT_TRUE(remote.client.response(stream).messages.empty());
  EXPECT_TRUE(http_.requests.empty());

  answer_held();
  pass_seconds(1);  // a page waits until its address has read the other responses
  EXPECT_EQ(remote.client.response(waiting).status(), "0");
  EXPECT_EQ(remote.client.response(stream).messages.size(), 1U);
  EXPECT_EQ(http_.requests.size(), 2U);
  EXPECT_EQ(memory_.cut_off_count(), 0U);
}

TEST_P(BackPressure, AHostThatDoesNotUseItsReservationsMakesWay) {
  for (int connection = 0; connection < 3; ++connection) {
    Remote& idle = open();
    for (int i = 0; i < 3; ++i) {
      idle.client.send_raw(idle.client.open(kEcho), rpc::testing::framed(std::string(2U << 20, 'v')).substr(0, 10'000));
    }
    settle();
  }
  Remote& other = open(/*speaks_http2=*/true, "10.0.0.2:1");
  const auto call = other.client.unary(kEcho, large_);
  pass_seconds(2);
  EXPECT_EQ(memory_.cut_off_count(), 0U);
  pass_seconds(4);
  EXPECT_EQ(remotes_.front().events, nullptr);
  EXPECT_EQ(other.client.response(call).status(), "0") << "before the other connections of the first host";
}

TEST_P(BackPressure, AHostWhoseRequestsWaitForUsTakesTurnsWithOthers) {
  for (int connection = 0; connection < 3; ++connection) {
    reserve_all();
  }
  Remote& other = open(/*speaks_http2=*/true, "10.0.0.2:1");
  const auto call = other.client.unary(kEcho, large_);
  settle();
  EXPECT_FALSE(other.client.response(call).is_closed);
  answer_held();
  EXPECT_EQ(other.client.response(call).status(), "0");
}

TEST_P(BackPressure, TheWaitingCallsOfOneHostFillTheMemoryAndThenGiveWayToOthers) {
  for (int connection = 0; connection < 3; ++connection) {
    Remote& stranger = open(/*speaks_http2=*/true, "10.0.0.1:" + std::to_string(connection));
    for (int i = 0; i < 400; ++i) {
      stranger.client.open(kHold, {{"padding", std::string(15'000, 'p')}});
      if (i % 8 == 0) {
        settle();
      }
    }
  }
  pass_seconds(1);
  EXPECT_GT(memory_.bytes(), memory_.limit_bytes() / 8 * 5);
  EXPECT_FALSE(memory_.may_buffer(kMemoryBytes / 4, "10.0.0.1"));
  Remote& other = open(/*speaks_http2=*/true, "10.0.0.2:1");
  const auto call = other.client.unary(kEcho, large_);
  settle();
  EXPECT_EQ(other.client.response(call).status(), "0");
  EXPECT_EQ(memory_.cut_off_count(), 0U);
  rpc::ClientMemory::Charge third_host(&memory_, "10.0.0.3:1");  // it has no connection that could be closed
  third_host.set(memory_.limit_bytes() - memory_.bytes());
  for (int i = 0; i < 5; ++i) {
    other.client.open(kChat, {{"padding", std::string(5000, 'p')}});
  }
  settle();
  EXPECT_EQ(handler_.streams.size(), 5U);
  EXPECT_EQ(remotes_.front().events, nullptr);
  EXPECT_EQ(memory_.cut_off_count(), 1U);
}

TEST_P(BackPressure, TooManyRequestsAreRefusedAndNobodyIsDisconnected) {
  Remote& greedy = reserve_all();
  std::int32_t last = 0;
  for (int i = 0; i < 120; ++i) {
    last = greedy.client.unary(kHold, large_.substr(0, 200'000));
    run();
  }
  EXPECT_EQ(greedy.client.response(last).text(), admission::kNoMemoryForRequest);
  Remote& other = open();
  const auto call = other.client.unary(kEcho, large_.substr(0, 60'000));
  pass_seconds(10);
  EXPECT_EQ(other.client.response(call).status(), "0");
  EXPECT_EQ(memory_.cut_off_count(), 0U);
}

TEST_P(BackPressure, AnEventForManyStreamsCountsOnce) {
  for (int connection = 0; connection < 3; ++connection) {
    Remote& remote = open();
    remote.client.reads_data = false;
    for (int i = 0; i < 20; ++i) {
      remote.client.open(kChat);
    }
  }
  settle();
  const std::size_t before = memory_.bytes();
  const Buffer event = Buffer::copy_of(large_);
  for (rpc::Call* stream : handler_.streams) {
    stream->send({&event, 1});
  }
  EXPECT_NEAR(memory_.bytes() - before, event.size(), 1000);
  settle();
  EXPECT_NEAR(memory_.bytes() - before, event.size(), 1000);
}

TEST_P(BackPressure, UnderRandomCancellationsAllOtherCallsEndAndAllMemoryReturns) {
  std::mt19937 random(1);
  const std::vector<Remote*> clients = {&open(), &open(), &open()};
  settle();
  const std::size_t idle_bytes = memory_.bytes();
  for (int round = 0; round < 10; ++round) {
    std::vector<std::pair<Remote*, std::int32_t>> calls;
    for (int i = 0; i < 20; ++i) {
      Remote* const remote = clients[random() % clients.size()];
      calls.emplace_back(remote, remote->client.unary(kEcho, large_.substr(0, random() % large_.size() >> i % 4)));
      step_thread();
      if (random() % 2 == 0) {
        step_loop();
      }
      if (random() % 3 == 0) {
        std::swap(calls[random() % calls.size()], calls.back());
        calls.back().first->client.reset(calls.back().second);
        calls.pop_back();
      }
    }
    settle();
    for (const auto& [remote, stream] : calls) {
      ASSERT_EQ(remote->client.response(stream).status(), "0");
    }
    ASSERT_EQ(memory_.bytes(), idle_bytes);
  }
}

TEST_P(BackPressure, ChargesAreCloseToTheAllocatorsFigure) {
  if (!fakes::kMeasuresHeap) {
    GTEST_SKIP() << "the allocator has no figure";
  }
  memory_.set_limit_bytes(1U << 30);
  // Many calls, so that the pools of earlier tests do not matter. Each has half of a message.
  for (const auto& [calls, message_bytes] : {std::pair(15'000, 0U), std::pair(400, 32'000U)}) {
    Remote& remote = open();
    settle();
    for (int i = 0; i < calls; ++i) {
      const std::string message = rpc::testing::framed(large_.substr(0, message_bytes));
      remote.client.send_raw(remote.client.open(kChat), message.substr(0, message_bytes / 2));
    }
    remote.unread = remote.client.take_bytes();
    const std::size_t heap_before = fakes::heap_in_use_bytes();
    const std::size_t charge_before = memory_.bytes();
    settle();
    const auto heap = static_cast<double>(fakes::heap_in_use_bytes() - heap_before);
    EXPECT_NEAR(static_cast<double>(memory_.bytes() - charge_before) / heap, 1.2, 0.4) << calls;
  }
}

INSTANTIATE_TEST_SUITE_P(WithAndWithoutThread, BackPressure, testing::Bool());

}  // namespace
}  // namespace quorate::server
