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

}  // namespace
}  // namespace quorate::ranges
