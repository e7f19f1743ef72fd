#include "admission/port/call_admission.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::admission {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

struct RecordedCall final : rpc::Call {
  RecordedCall(bool is_stream, std::string from)
      : called{.path = {}, .client_streams = is_stream}, address(std::move(from)) {}
  const rpc::Method& method() const override { return called; }
  std::string_view remote() const override { return address; }
  std::string_view metadata(std::string_view) const override { return {}; }
  Instant deadline() const override { return Instant::max(); }
  void send(std::span<const Buffer>) override {}
  void begin_message(std::size_t) override {}
  void add_part(Buffer) override {}
  std::size_t unsent_bytes() const override { return 0; }
  void pause_messages() override { is_paused = true; }
  void resume_messages() override { is_paused = false; }
  void finish(rpc::Code the_code, std::string_view) override { code = the_code; }

  const rpc::Method called;
  const std::string address;
  bool is_paused = false;
  std::optional<rpc::Code> code;
};

/// Each message takes its handler longer than a round of the queue.
class CallAdmissionTest : public ::testing::Test, public rpc::Handler {
 protected:
  const rpc::Method* find(std::string_view) const override { return nullptr; }
  bool serves(std::string_view) const override { return true; }
  void on_call(rpc::Call& call) override { seen = &call; }
  void on_message(rpc::Call& call, Buffer message) override {
    loop.stand_still(work);
    served.emplace_back(message.view());
    if (message.view() == "pause") {
      call.pause_messages();
    } else if (message.view() == "ask") {
      static_cast<void>(admission.try_admit({{}, call.remote()}, {.cost = 1us}));
    }
  }
  void on_half_close(rpc::Call& call) override { events.push_back(&call); }
  void on_call_gone(rpc::Call& call) override { events.push_back(&call); }
  void on_writable(rpc::Call& call) override { events.push_back(&call); }

  RecordedCall& open(bool is_stream, std::string from = "10.0.0.1:1") {
    calls.on_call(opened.emplace_back(is_stream, std::move(from)));
    return opened.back();
  }
  void send(RecordedCall& call, std::string text) {
    ASSERT_FALSE(call.is_paused);
    calls.on_message(call, Buffer::adopt(std::move(text)));
  }
  RecordedCall& stream_that_waits_with(std::string text) {
    RecordedCall& stream = open(true);
    send(stream, "first");
    send(stream, std::move(text));
    EXPECT_EQ(std::exchange(served, {}), Texts{"first"});
    EXPECT_TRUE(stream.is_paused);
    return stream;
  }

  fakes::TestLoop loop;
  Duration work = 10ms;
  rpc::Call* seen = nullptr;
  Texts served;
  std::vector<rpc::Call*> events;
  std::deque<RecordedCall> opened;
  rpc::ClientMemory memory{1U << 30, loop, loop, {}};
  Admission admission{loop, loop};
  CallAdmission calls{*this, admission, &memory, loop};
};

TEST_F(CallAdmissionTest, AStreamsMessageOfAnySizeWaitsAndCountsAsMemory) {
  const RecordedCall& stream = stream_that_waits_with(std::string(100'000, 'x'));
  EXPECT_GT(memory.bytes(), 100'000U);
  EXPECT_EQ(admission.waiting(), 1U);
  loop.pass(1s);
  EXPECT_EQ(served.size(), 1U);
  EXPECT_FALSE(stream.is_paused);
  EXPECT_EQ(memory.bytes(), 0U);
}

TEST_F(CallAdmissionTest, WithoutMemoryOnlyASmallMessageMayWait) {
  rpc::ClientMemory::Charge others(&memory, rpc::ClientMemory::Account::kept);
  others.set(memory.limit_bytes());
  EXPECT_FALSE(stream_that_waits_with(std::string(kSmallMessageBytes, 'x')).code);
  RecordedCall& large = open(true);
  send(large, std::string(kSmallMessageBytes + 1, 'x'));
  EXPECT_EQ(large.code, rpc::Code::resource_exhausted);
  EXPECT_EQ(events, std::vector{seen});
}

TEST_F(CallAdmissionTest, AUnaryCallWaitsEvenWithoutMemoryAndIsLeftToItsHandler) {
  struct Owner final : rpc::CallOwner {
    void on_call_gone(rpc::Call&) override {}
  } owner;
  rpc::ClientMemory::Charge others(&memory, rpc::ClientMemory::Account::kept);
  others.set(memory.limit_bytes());
  send(open(false), "first");
  RecordedCall& large = open(false);
  EXPECT_EQ(large.owner, nullptr);
  send(large, std::string(100'000, 'x'));
  large.pause_messages();
  loop.pass(1s);
  EXPECT_EQ(served.size(), 2U);
  EXPECT_TRUE(large.is_paused);
  large.owner = &owner;
  calls.on_writable(large);
  EXPECT_EQ(events, std::vector<rpc::Call*>{&large});
}

TEST_F(CallAdmissionTest, WithoutAccountsALargeMessageWaits) {
  CallAdmission unlimited(*this, admission, nullptr, loop);
  RecordedCall stream(true, "10.0.0.1:1");
  unlimited.on_call(stream);
  unlimited.on_message(stream, Buffer::copy_of("first"));
  unlimited.on_message(stream, Buffer::adopt(std::string(100'000, 'x')));
  EXPECT_EQ(admission.waiting(), 1U);
  loop.pass(1s);
  EXPECT_EQ(served.size(), 2U);
}

TEST_F(CallAdmissionTest, AStreamDoesNotWaitBehindTheCallsOfItsConnection) {
  send(open(false), "call");
  RecordedCall& waiting = open(false);
  send(waiting, std::string(100'000, 'x'));
  send(open(true), "renewal");
  EXPECT_EQ(served, (Texts{"call", "renewal"}));
  EXPECT_FALSE(waiting.is_paused);
  EXPECT_LT(memory.bytes(), 100'000U) << "its connection counts the message";
}

TEST_F(CallAdmissionTest, AStreamOfAnotherAddressOvertakesAFlood) {
  for (int i = 0; i < 100; ++i) {
    send(open(true), "flood");
  }
  send(open(true, "10.0.0.2:1"), "modest");
  loop.pass(1h);
  ASSERT_EQ(served.size(), 101U);
  EXPECT_LT(std::ranges::find(served, "modest") - served.begin(), 3);
}

TEST_F(CallAdmissionTest, AStepIsFreeOnlyIfTheHandlerAsksTheAdmission) {
  for (const bool is_stream : {false, true}) {
    served.clear();
    for (int i = 0; i < 1000; ++i) {
      send(open(is_stream), "ask");
    }
    EXPECT_EQ(served.size(), 1000U);
    send(open(is_stream), "x");
    send(open(is_stream), "ask");
    EXPECT_EQ(served.size(), 1001U);
    loop.pass(1s);
  }
}

TEST_F(CallAdmissionTest, TheHandlerCannotResumeAStreamWhoseMessageWaits) {
  const RecordedCall& stream = stream_that_waits_with("x");
  seen->resume_messages();
  seen->pause_messages();
  seen->resume_messages();
  EXPECT_TRUE(stream.is_paused);
  loop.pass(1s);
  EXPECT_EQ(served, Texts{"x"});
  EXPECT_FALSE(stream.is_paused);
}

TEST_F(CallAdmissionTest, AWaitingMessageIsHeldWhileTheHandlerHasPausedItsStream) {
  const RecordedCall& stream = stream_that_waits_with("pause");
  seen->pause_messages();
  loop.pass(1s);
  EXPECT_EQ(served, Texts{});
  seen->resume_messages();
  loop.pass(1s);
  EXPECT_EQ(served, Texts{"pause"});
  EXPECT_TRUE(stream.is_paused) << "the handler has paused it again";
  seen->resume_messages();
  EXPECT_FALSE(stream.is_paused);
}

TEST_F(CallAdmissionTest, AWaitingMessageEndsWithItsStream) {
  const auto expect_dropped = [this] {
    EXPECT_EQ(memory.bytes() + admission.waiting(), 0U);
    loop.pass(1s);
    EXPECT_EQ(served, Texts{});
  };
  const RecordedCall& finished = stream_that_waits_with("x");
  seen->finish(rpc::Code::aborted);
  EXPECT_EQ(finished.code, rpc::Code::aborted);
  expect_dropped();
  const RecordedCall& refused = stream_that_waits_with("x");
  seen->refuse({});
  EXPECT_EQ(refused.code, rpc::Code::unavailable);
  expect_dropped();
  calls.on_call_gone(stream_that_waits_with("x"));
  expect_dropped();
}

TEST_F(CallAdmissionTest, TheHandlerSeesOneCallInAllEvents) {
  for (const bool is_stream : {false, true}) {
    RecordedCall& call = open(is_stream);
    calls.on_writable(call);
    calls.on_half_close(call);
    calls.on_call_gone(call);
    EXPECT_EQ(std::exchange(events, {}), std::vector(3, seen));
  }
}

}  // namespace
}  // namespace quorate::admission
