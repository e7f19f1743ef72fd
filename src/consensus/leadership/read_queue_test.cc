#include "consensus/leadership/read_queue.h"

#include <gtest/gtest.h>

namespace quorate::consensus {
namespace {

TEST(read_queue, a_round_serves_the_reads_before_it) {
  ReadQueue queue;
  queue.add({.from = NodeId(1), .request_id = RequestId(1)});
  queue.begin(5, LogIndex(10));
  queue.add({.from = NodeId(1), .request_id = RequestId(2)});
  EXPECT_EQ(queue.round(), 5U);
  EXPECT_FALSE(queue.take_confirmed(4).has_value());
  const std::optional<ReadQueue::Read> first = queue.take_confirmed(5);
  ASSERT_TRUE(first.has_value());
  EXPECT_EQ(first->request_id, RequestId(1));
  EXPECT_EQ(first->index, LogIndex(10));
  EXPECT_FALSE(queue.take_confirmed(9).has_value()) << "its round has not begun";
  queue.begin(6, LogIndex(11));
  EXPECT_EQ(queue.take_confirmed(9)->index, LogIndex(11));
  EXPECT_TRUE(queue.is_empty());
}

TEST(read_queue, is_bounded) {
  ReadQueue queue;
  for (std::size_t i = 0; i < kMaxWaitingReads; ++i) {
    queue.add({.from = NodeId(1), .request_id = RequestId(i + 1)});
  }
  EXPECT_TRUE(queue.is_full());
  EXPECT_EQ(queue.take_all().size(), kMaxWaitingReads);
}

TEST(forwarded_reads, a_response_serves_all_earlier_reads) {
  ForwardedReads reads;
  EXPECT_EQ(reads.add(RequestId(7)), 1U);
  EXPECT_EQ(reads.add(RequestId(8)), 2U);
  EXPECT_EQ(reads.add(RequestId(9)), 3U);
  EXPECT_EQ(reads.take_up_to(2), (std::vector{RequestId(7), RequestId(8)}));
  EXPECT_TRUE(reads.take_up_to(2).empty());
  EXPECT_FALSE(reads.must_resend()) << "the answer may be in flight";
  EXPECT_TRUE(reads.must_resend());
  EXPECT_EQ(reads.take_all(), std::vector{RequestId(9)});
  EXPECT_FALSE(reads.must_resend());
}

}  // namespace
}  // namespace quorate::consensus
