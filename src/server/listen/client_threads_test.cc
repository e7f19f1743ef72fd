#include <functional>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "server/listen/client_threads_for_test.h"

namespace quorate::server {
namespace {

constexpr std::string_view kEchoPath = "/test.Service/Echo";
constexpr std::string_view kHoldPath = "/test.Service/Hold";
constexpr std::string_view kChatPath = "/test.Service/Chat";

class ClientThreads : public testing::Test, protected TwoSides {};

TEST_F(ClientThreads, ACallCrossesWithItsMetadataAndIsCounted) {
  Remote& remote = connect();
  const std::string large(100'000, 'v');
  const auto small_call = remote.client.unary(kEchoPath, "hello");
  const auto failed_call = remote.client.unary("/test.Service/Fail", "");
  const auto large_call =
      remote.client.unary(kEchoPath, large, {{"a", "b"}, {"hasleader", "true"}, {"grpc-timeout", "5S"}});
  settle();
  EXPECT_EQ(remote.client.response(small_call).messages, std::vector<std::string>{"hello"});
  EXPECT_EQ(remote.client.response(large_call).messages, std::vector{large});
  EXPECT_EQ(remote.client.response(failed_call).status(), "5");
  EXPECT_EQ(handler_.seen_metadata + " " + handler_.seen_common_name, "true alice");
  EXPECT_EQ(handler_.deadline, thread_.now() + std::chrono::seconds(5));
  EXPECT_GT(std::min(listener_.received_bytes(), listener_.sent_bytes()), large.size());
  EXPECT_EQ(memory_.bytes(), 24U << 10) << "an idle connection";
}

TEST_F(ClientThreads, TheLoopDecidesWhenAHandshakeCompletes) {
  listener_.hold_handshakes(true);
  connect();
  settle();
  EXPECT_EQ(listener_.sent_bytes(), 0U);
  listener_.hold_handshakes(false);
  settle();
  const std::uint64_t handshake_bytes = listener_.sent_bytes();
  EXPECT_GT(handshake_bytes, 0U);
  connect();
  settle();
  EXPECT_EQ(listener_.sent_bytes(), 2 * handshake_bytes);
}

TEST_F(ClientThreads, AResponseToACancelledCallDoesNotReachTheCallThatReusesItsSlot) {
  Remote& remote = connect();
  const auto cancelled = remote.client.unary(kHoldPath, "first");
  run();
  remote.client.reset(cancelled);
  run_thread();
  const auto next = remote.client.unary(kHoldPath, "second");
  run_thread();
  send(*handler_.held.at(0), 1);
  std::exchange(handler_.held, {}).at(0)->finish(rpc::Code::ok);
  settle();
  EXPECT_FALSE(remote.client.response(next).is_closed);
  EXPECT_EQ(handler_.gone, 0);
  EXPECT_EQ(handler_.held.size(), 1U);
}

TEST_F(ClientThreads, APauseAlsoHoldsTheMessagesThatAreOnTheirWay) {
  Remote& remote = connect();
  const auto chat = remote.client.open(kChatPath);
  run();
  remote.client.send(chat, "1");
  run_thread();
  handler_.streams.at(0)->pause_messages();
  run();
  remote.client.send(chat, "2");
  remote.client.half_close(chat);
  settle();
  EXPECT_TRUE(handler_.messages.empty());
  handler_.streams.at(0)->resume_messages();
  EXPECT_TRUE(handler_.messages.empty());
  run();
  EXPECT_EQ(remote.client.response(chat).messages, (std::vector<std::string>{"re: 1", "re: 2"}));
  EXPECT_EQ(remote.client.response(chat).status(), "0");
}

TEST_F(ClientThreads, AProducerWaitsUntilItsClientHasRead) {
  Remote& remote = connect();
  const auto chat = remote.client.open(kChatPath);
  run();
  remote.accepts = false;
  rpc::Call& call = *handler_.streams.at(0);
  send(call, 500'000);
  EXPECT_GE(call.unsent_bytes(), 500'000U);
  settle();
  EXPECT_GE(call.unsent_bytes(), 500'000U);
  EXPECT_EQ(handler_.writable, 0);
  remote.accepts = true;
  run();
  EXPECT_EQ(handler_.writable, 1);
  EXPECT_EQ(remote.client.response(chat).messages.size(), 1U);
}

TEST_F(ClientThreads, AFullConnectionStopsItsOtherProducersUntilThereIsRoom) {
  Remote& remote = connect();
  remote.client.open(kChatPath);
  const auto large = remote.client.open(kChatPath);
  run();
  remote.accepts = false;
  send(*handler_.streams.at(1), 5U << 20);
  EXPECT_GT(handler_.streams.at(0)->unsent_bytes(), limits_.max_unsent_bytes);
  settle();
  EXPECT_EQ(handler_.writable, 0);
  handler_.streams.at(1)->finish(rpc::Code::ok);
  settle();
  EXPECT_EQ(handler_.writable, 0) << "the responses of a finished call count too";
  remote.client.reset(large);
  run();
  EXPECT_EQ(handler_.writable, 1);
}

TEST_F(ClientThreads, AStreamWhoseResponsesAreUnreadGetsNoMoreMessages) {
  Remote& remote = connect();
  const auto chat = remote.client.open(kChatPath);
  run();
  remote.client.send(chat, "more");
  run_thread();
  remote.accepts = false;
  send(*handler_.streams.at(0), rpc::kMaxUnreadBytes + 1);
  settle();
  EXPECT_TRUE(handler_.messages.empty());
  remote.accepts = true;
  run();
  EXPECT_EQ(handler_.messages, std::vector<std::string>{"more"});
}

TEST_F(ClientThreads, TheThreadReadsOnlyALittleAheadOfTheLoop) {
  Remote& remote = connect();
  for (int i = 0; i < 200; ++i) {
    remote.client.unary(kEchoPath, std::string(10'000, 'v'));
  }
  run_thread();
  step_loop();
  EXPECT_LE(handler_.messages.size() * 10'000, threads::ThreadConnection::kReadAheadBytes + (64U << 10));
  run();
  EXPECT_EQ(handler_.messages.size(), 200U);
}

TEST_F(ClientThreads, TheLimitOfConnectionsAndOfMemoryHold) {
  for (std::size_t i = 0; i <= kMaxConnections; ++i) {
    connect().client.unary(kHoldPath, "");
  }
  run();
  EXPECT_EQ(remotes_.back().events, nullptr);
  ASSERT_EQ(handler_.held.size(), kMaxConnections);
  remotes_[0].accepts = false;
  send(*handler_.held[0], 2 * kMemoryBytes);
  step_loop();
  EXPECT_EQ(memory_.cut_off_count(), 1U) << "before the thread has reported anything";
  settle();
  EXPECT_EQ(remotes_[0].events, nullptr);
  EXPECT_EQ(handler_.gone, 1);
  EXPECT_EQ(listener_.ended_connections(),
            (ClientListener::Reasons{{"NO_ERROR", 0}, {"client_memory_limit", 1}, {"too_many_connections", 1}}));
}

TEST_F(ClientThreads, AResponseIsSentIfTheLoopClosesItsConnectionInTheSameBatch) {
  Remote& remote = connect();
  const auto answered = remote.client.unary(kHoldPath, "");
  remote.client.open(kChatPath);
  run();
  std::exchange(handler_.held, {}).at(0)->finish(rpc::Code::ok);
  send(*handler_.streams.at(0), 2 * kMemoryBytes);
  settle();
  EXPECT_EQ(remote.events, nullptr);
  EXPECT_EQ(remote.client.response(answered).status(), "0");
}

TEST_F(ClientThreads, ShutdownSendsGoawayAndCompletesTheCalls) {
  Remote& remote = connect();
  const auto held = remote.client.unary(kHoldPath, "");
  run();
  Remote& late = connect();
  loop_side_->stop_accepting();
  listener_.shut_down();
  run();
  EXPECT_TRUE(remote.client.has_goaway);
  EXPECT_EQ(late.events, nullptr);
  std::exchange(handler_.held, {}).at(0)->finish(rpc::Code::ok);
  run();
  EXPECT_EQ(remote.client.response(held).status(), "0");
}

TEST_F(ClientThreads, TheThreadChecksTheTimeouts) {
  Remote& remote = connect();
  const auto held = remote.client.unary(kHoldPath, "", {{"grpc-timeout", "1S"}});
  run();
  thread_.pass(std::chrono::seconds(20));
  loop_.pass(std::chrono::seconds(20));
  run();
  EXPECT_EQ(remote.client.response(held).status(), "4");
  EXPECT_EQ(handler_.gone, 1);
  EXPECT_NE(remote.events, nullptr);
}

TEST_F(ClientThreads, TheLoopRespondsToHttpRequests) {
  Remote& old = connect(false);
  old.unread = "GET /livez HTTP/1.0\r\n\r\n";
  Remote& modern = connect();
  const auto request = modern.client.open("/livez", {{":method", "GET"}, {"content-type", "text/plain"}}, true);
  run_thread();
  EXPECT_TRUE(http_.requests.empty());
  EXPECT_FALSE(old.is_read) << "reading the client's half-close would lose the response";
  run();
  EXPECT_TRUE(old.received.ends_with("GET /livez \n")) << old.received;
  EXPECT_EQ(old.events, nullptr);
  EXPECT_EQ(modern.client.response(request).unparsed, "GET /livez \n");
  EXPECT_TRUE(modern.client.response(request).is_closed);
}

TEST_F(ClientThreads, UnderRandomDelaysEachCallGetsItsOwnResponsesInOrder) {
  std::mt19937 random(1);
  for (int round = 0; round < 30; ++round) {
    struct Expected {
      Remote* remote;
      std::int32_t stream;
      bool is_chat;
      std::vector<std::string> messages{};
      bool is_cancelled = false;
    };
    std::vector<Expected> calls;
    std::vector<Remote*> open = {&connect(), &connect()};
    for (int step = 0; step < 400; ++step) {
      Remote& remote = *open[random() % open.size()];
      Expected* const call = calls.empty() ? nullptr : &calls[random() % calls.size()];
      rpc::Call* const served =
          handler_.streams.empty() ? nullptr : handler_.streams[random() % handler_.streams.size()];
      const std::string text = std::to_string(step) + std::string(random() % 4 == 0 ? random() % 40'000 : 0, '.');
      switch (random() % 12) {
        case 0: calls.push_back({&remote, remote.client.unary(kEchoPath, text), false, {text}}); break;
        case 1: calls.push_back({&remote, remote.client.open(kChatPath), true}); break;
        case 2:
        case 3:
          if (call != nullptr && call->is_chat && !call->is_cancelled) {
            call->remote->client.send(call->stream, text);
            call->messages.push_back("re: " + text);
          }
          break;
        case 4:
          if (call != nullptr && random() % 3 == 0 && !std::exchange(call->is_cancelled, true)) {
            call->remote->client.reset(call->stream);
          }
          break;
        case 5:
          if (served != nullptr) {
            random() % 2 == 0 ? served->pause_messages() : served->resume_messages();
          }
          break;
        case 6: remote.accepts = !remote.accepts; break;
        case 7:
        case 8: step_loop(); break;
        default: step_thread();
      }
    }
    run();
    std::ranges::for_each(handler_.streams, &rpc::Call::resume_messages);
    for (Remote* const remote : open) {
      remote->accepts = true;
    }
    run();
    for (const Expected& call : calls) {
      ASSERT_TRUE(call.is_cancelled || call.remote->client.response(call.stream).messages == call.messages) << round;
    }
    for (Remote* const remote : open) {
      remote->events->on_closed(env::CloseReason::remote, "");
    }
    run();
    ASSERT_TRUE(handler_.streams.empty());
    ASSERT_EQ(listener_.connection_count() + memory_.bytes(), 0U);
  }
}

}  // namespace
}  // namespace quorate::server
