#include "service/calls/member_calls.h"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"

namespace quorate::service::member_calls_test {
namespace {

using namespace std::chrono_literals;

struct TextCall {
  static constexpr std::uint32_t kId = 3;
  static constexpr Version kFirstVersion = kOldestVersion;
  using Request = std::string;
  using Response = std::string;
  static constexpr auto kRequestFields = [](auto& field, auto& text) {
    field(3, text);
    field.require([&] { return text != "malformed"; });
  };
  static constexpr auto kResponseFields = kRequestFields;
};
struct LaterCall : TextCall {
  static constexpr std::uint32_t kId = 99;
  static constexpr Version kFirstVersion = kNewestVersion + 1;
};

/// A member that holds the requests that it gets. The test delivers what it sends.
struct Member {
  Member(fakes::TestLoop& the_loop, std::uint64_t id, std::uint64_t incarnation = 1)
      : self(id),
        loop(the_loop),
        calls({.self = self,
               .incarnation = Incarnation(incarnation),
               .clock = loop,
               .loop = loop,
               .cluster_version = [this] { return version; },
               .send =
                   [this](NodeId /*to*/, Buffer message) {
                     sent = std::move(message);
                     return is_linked;
                   }}) {
    calls.serve<TextCall>([this](const Caller<TextCall>& caller, const std::string& text) { held[text] = caller; });
  }

  template <class Call = TextCall>
  bool call(NodeId to, const std::string& text, Duration timeout = 1s) {
    return calls.call<Call>(scope, to, text, loop.now() + timeout, [this, text](const std::optional<std::string>& end) {
      results.push_back(text + ": " + end.value_or("none"));
    });
  }
  /// Calls `other`, which receives the request.
  void ask(Member& other, const std::string& text, Duration timeout = 1s) {
    EXPECT_TRUE(call(other.self, text, timeout));
    EXPECT_TRUE(other.calls.on_message(self, sent));
  }
  /// Responds to the request `text`. The response arrives at `other`.
  void respond(Member& other, const std::string& text, const std::string& response) {
    calls.respond(held.at(text), response);
    EXPECT_TRUE(other.calls.on_message(self, sent));
  }

  NodeId self;
  Version version = kNewestVersion;
  fakes::TestLoop& loop;
  bool is_linked = true;
  Buffer sent;  ///< the last message
  std::map<std::string, Caller<TextCall>> held;
  std::vector<std::string> results;
  CallScope scope;
  MemberCalls calls;
};

using Results = std::vector<std::string>;

struct MemberCallsTest : ::testing::Test {
  fakes::TestLoop loop;
  Member one{loop, 1};
  Member two{loop, 2};
};

TEST_F(MemberCallsTest, ResponsesMayArriveInAnyOrderAndOnlyTheFirstCounts) {
  one.ask(two, "a");
  one.ask(two, "b");
  EXPECT_EQ(two.held.at("a").node, one.self);
  two.respond(one, "b", "first");
  two.respond(one, "b", "repeated");
  two.respond(one, "a", "second");
  loop.pass(2s);
  EXPECT_EQ(one.results, (Results{"b: first", "a: second"}));
}

TEST_F(MemberCallsTest, EachCallEndsAtItsDeadlineAndALateResponseIsIgnored) {
  one.ask(two, "slow", 3s);
  one.ask(two, "answered", 1s);
  one.ask(two, "lost", 2s);
  two.respond(one, "answered", "yes");
  loop.pass(2s - 1ms);
  EXPECT_EQ(one.results.size(), 1U);
  loop.pass(1ms);
  EXPECT_EQ(one.results.size(), 2U);
  loop.pass(1s);
  two.respond(one, "slow", "late");
  EXPECT_EQ(one.results, (Results{"answered: yes", "lost: none", "slow: none"}));
}

TEST_F(MemberCallsTest, AResponseToAnEarlierIncarnationIsIgnored) {
  one.ask(two, "before");
  Member restarted(loop, 1, /*incarnation=*/2);
  restarted.ask(two, "after");
  ASSERT_EQ(two.held.at("before").message.number, two.held.at("after").message.number);
  two.respond(restarted, "before", "stale");
  two.respond(restarted, "after", "current");
  EXPECT_EQ(restarted.results, Results{"after: current"});
}

TEST_F(MemberCallsTest, OnlyTheCalledMemberCanRespondAndOnlyToTheSameCall) {
  Member three(loop, 3);
  one.ask(two, "a");
  three.held = two.held;
  three.respond(one, "a", "another member");
  two.held["other"] = two.held.at("a");
  two.held["other"].message.call = TextCall::kId + 1;
  two.respond(one, "other", "another call");
  EXPECT_TRUE(one.results.empty());
}

TEST_F(MemberCallsTest, NoCallbackRunsAfterItsScopeHasEnded) {
  one.ask(two, "answered");
  one.ask(two, "lost");
  one.scope = {};
  one.ask(two, "current");
  two.respond(one, "answered", "yes");
  loop.pass(1s);
  EXPECT_EQ(one.results, Results{"current: none"});
}

TEST_F(MemberCallsTest, ACallThatIsNotSentHasNoResult) {
  EXPECT_FALSE(one.call(NodeId(), "nobody"));
  one.is_linked = false;
  EXPECT_FALSE(one.call(two.self, "no link"));
  loop.pass(2s);
  EXPECT_TRUE(one.results.empty());
}

TEST_F(MemberCallsTest, ACallToItselfIsServedAndCompletedLater) {
  EXPECT_TRUE(one.call(one.self, "a"));
  EXPECT_TRUE(one.held.empty());
  loop.pass({});
  one.calls.respond(one.held.at("a"), "own");
  EXPECT_TRUE(one.results.empty());
  loop.pass({});
  EXPECT_EQ(one.results, Results{"a: own"});
  EXPECT_TRUE(one.sent.empty());
}

TEST_F(MemberCallsTest, AMalformedRequestIsDroppedAndAMalformedResponseEndsItsCall) {
  one.ask(two, "malformed");
  EXPECT_TRUE(two.held.empty());
  one.ask(two, "a");
  two.respond(one, "a", "malformed");
  EXPECT_EQ(one.results, Results{"a: none"});
}

TEST_F(MemberCallsTest, ARefusalEndsItsCallAtOnce) {
  one.ask(two, "a");
  two.calls.refuse(two.held.at("a"));
  EXPECT_TRUE(one.calls.on_message(two.self, two.sent));
  EXPECT_EQ(one.results, Results{"a: none"});
}

TEST_F(MemberCallsTest, OtherMessagesAreLeftToTheChannel) {
  ASSERT_TRUE(one.calls.notify<TextCall>(two.self, "a"));
  const ByteView message = one.sent.view();
  for (const ByteView other : {ByteView(), ByteView("\x01"), ByteView("\x80"), message.substr(0, message.size() - 1)}) {
    EXPECT_FALSE(two.calls.on_message(one.self, Buffer::copy_of(other)));
  }
  EXPECT_TRUE(two.calls.on_message(one.self, one.sent));
  EXPECT_TRUE(two.held.contains("a"));
}

TEST_F(MemberCallsTest, ACallNeedsItsFirstVersion) {
  EXPECT_FALSE(one.call<LaterCall>(two.self, "a"));
  EXPECT_TRUE(one.sent.empty());
  one.version = LaterCall::kFirstVersion;
  EXPECT_TRUE(one.call<LaterCall>(two.self, "a"));
  EXPECT_TRUE(two.calls.on_message(one.self, one.sent));
  EXPECT_TRUE(two.held.empty()) << "it has no handler for that call";
}

}  // namespace
}  // namespace quorate::service::member_calls_test
