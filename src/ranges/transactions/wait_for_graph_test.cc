#include "ranges/transactions/wait_for_graph.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

struct TestGraph {
  /// The cycle after a round trip through a message: "1>2 2>1 ". Each wait lasts a second.
  std::string add(std::uint64_t ticket, mvcc::Timestamp waiter, mvcc::Timestamp holder) {
    const mvcc::Wait wait{waiter, holder, Buffer::adopt(">" + std::to_string(holder))};
    const DeadlockDetected deadlock{.cycle = graph.add(id_of(ticket), wait, now, now + std::chrono::seconds(1))};
    std::string text;
    if (const auto reported = decode_transaction_message(encode_transaction_message(deadlock))) {
      for (const mvcc::Wait& one : std::get<DeadlockDetected>(*reported).cycle) {
        text += std::to_string(one.start_ts) + std::string(one.key.view()) + " ";
      }
    }
    return text;
  }
  static WaitForGraph::Id id_of(std::uint64_t ticket) { return {NodeId(1), {Incarnation(1), ticket}}; }

  WaitForGraph graph;
  Instant now;
};

TEST(WaitForGraph, TellsTheCycleToTheWaitThatWouldCloseIt) {
  TestGraph test;
  EXPECT_EQ(test.add(1, 1, 9), "");
  EXPECT_EQ(test.add(2, 1, 2), "");
  EXPECT_EQ(test.add(3, 2, 3), "");
  EXPECT_EQ(test.add(4, 2, 9), "") << "two ways to one holder are no cycle";
  EXPECT_EQ(test.add(5, 3, 1), "1>2 2>3 3>1 ");
  EXPECT_EQ(test.add(6, 1, 3), "") << "the refused wait was not added";
}

TEST(WaitForGraph, ForgetsWaitsThatHaveEndedChangedOrExpired) {
  TestGraph test;
  EXPECT_EQ(test.add(1, 1, 2) + test.add(2, 3, 4) + test.add(3, 5, 6), "");
  test.graph.remove(TestGraph::id_of(1));
  EXPECT_EQ(test.add(4, 2, 1), "");
  EXPECT_EQ(test.add(2, 3, 9), "");
  EXPECT_EQ(test.add(5, 4, 3), "");
  EXPECT_EQ(test.add(6, 6, 5), "5>6 6>5 ");
  test.now += std::chrono::seconds(1);
  EXPECT_EQ(test.add(6, 6, 5), "");
}

TEST(WaitForGraph, ATransactionDoesNotDeadlockWithItself) { EXPECT_EQ(TestGraph().add(1, 1, 1), ""); }

TEST(WaitForGraph, SearchesEachTransactionOnce) {
  TestGraph test;
  for (std::uint64_t ticket = 2; ticket < 40; ++ticket) {  // two waits from each of 1 to 19 for the next
    EXPECT_EQ(test.add(ticket, ticket / 2, ticket / 2 + 1), "");
  }
  EXPECT_NE(test.add(40, 20, 1), "");
}

TEST(WaitForGraph, IgnoresNewWaitsWhileItIsFull) {
  TestGraph test;
  const mvcc::Wait large{8, 9, Buffer::adopt(std::string(1U << 20, 'k'))};
  for (std::uint64_t ticket = 10; ticket < 42; ++ticket) {
    EXPECT_TRUE(test.graph.add(TestGraph::id_of(ticket), large, test.now, Instant::max()).empty());
  }
  EXPECT_EQ(test.add(1, 1, 2), "");
  EXPECT_EQ(test.add(2, 2, 1), "");
}

}  // namespace
}  // namespace quorate::ranges
