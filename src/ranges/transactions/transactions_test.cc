#include "ranges/transactions/transactions.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

using TransactionsTest = ClusterTest;
using TransactionContextTest = ClusterTest;

TEST_F(TransactionsTest, ALockOfEitherKindInAnIdleRangeIsReportedWhenItIsOld) {
  options.old_lock_after = 20ms;
  for (const bool is_pessimistic : {false, true}) {
    start();
    run(options.old_lock_after);
    const Timestamp ts = timestamp();
    submit("k", is_pessimistic ? mvcc::Operation(pessimistic_lock("k", ts)) : prewrite("k", ts));
    until([&] { return !transactions().old_locks().empty(); });
  }
}

TEST_F(TransactionContextTest, AReplicaWithoutDataDoesNotCountAsALeader) {
  start();
  EXPECT_NE(member().shared.led(kFirst), nullptr);
  ASSERT_TRUE(member().shared.ranges.find(kFirst)->state_machine.recover(Generation(99)));  // which has no records
  EXPECT_EQ(member().shared.led(kFirst), nullptr);
}

TEST_F(TransactionContextTest, AShutdownEndsBackgroundWorkAlsoWithoutAGracefulStop) {
  start();
  EXPECT_FALSE(member().shared.is_ending());
  member().shut_down();
  EXPECT_TRUE(member().shared.is_ending());
}

}  // namespace
}  // namespace quorate::ranges::test
