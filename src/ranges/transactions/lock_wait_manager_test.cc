#include "ranges/transactions/lock_wait_manager.h"

#include <gtest/gtest.h>

#include "ranges/transactions/locking_for_test.h"

namespace quorate::ranges::test::locking {
namespace {

/// Transaction 10 has locked "a".
class LockWaits : public LockingTest {
 protected:
  void SetUp() override {
    options.wake_delay = 8ms;
    LockingTest::SetUp();
    ASSERT_EQ(reply_to(wait(10)), "ok");
  }
  Call<Reply>& wait(Timestamp start_ts, Duration lock_wait = 1s) { return send(lock({.start = start_ts}), lock_wait); }
  static mvcc::Operation release(Timestamp start_ts) { return mvcc::PessimisticRollback{keys(), start_ts, 12}; }
  std::size_t ended_waits() { return member(2).received<EndWait>().size(); }
};

TEST_F(LockWaits, OnlyPessimisticLocksWaitAndOnlyForLocks) {
  EXPECT_EQ(reply_to(wait(5, {})), "Locked");
  EXPECT_EQ(reply_to(wait(5, 1ms)), "Locked") << "the wait is over when the range replies";
  EXPECT_EQ(reply_to(send(write({.start = 5}), 1s)), "Locked");
  EXPECT_EQ(reply_to(send(mvcc::Cleanup{key(), 10, 11}, 1s)), "Locked");
  send(mvcc::Rollback{keys(), 5});
  EXPECT_EQ(reply_to(wait(5)), "WriteConflict rolled back");
  member().shared.context.is_stopping = true;
  EXPECT_EQ(reply_to(wait(6)), "Locked");
  EXPECT_EQ(counts().lock_waits, 0U);
}

TEST_F(LockWaits, EachEndsAtItsOwnTimeout) {
  const Call<Reply>& longer = wait(5, 15ms);
  EXPECT_EQ(reply_to(wait(6, 7ms)), "Locked");
  EXPECT_FALSE(longer.result);
  run(7ms);
  EXPECT_TRUE(longer.result);
  EXPECT_EQ(counts().lock_wait_timeouts, 2U);
  EXPECT_EQ(ended_waits(), 2U);
}

TEST_F(LockWaits, AReleaseWakesTheOldestTransactionAndLaterTheOthers) {
  wait(6);
  const Call<Reply>& oldest = wait(5);
  send(mvcc::CheckTxnStatus{key(), 10});
  send(mvcc::Commit{keys(), 10, 20});  // fails
  send(mvcc::Rollback{keys("b"), 10});
  EXPECT_EQ(ended_waits(), 0U);
  abandon(enter(release(10)).ticket);
  run(1ms);
  EXPECT_TRUE(oldest.result);
  EXPECT_EQ(reply_to(oldest), "ok");
  wait(7);
  EXPECT_EQ(counts().lock_waits, 3U);
  run(options.wake_delay);
  EXPECT_EQ(counts().lock_waits, 4U) << "transaction 6 now waits for 5";
  EXPECT_EQ(ended_waits(), 2U);
}

TEST_F(LockWaits, EndWithTheirClientOrTheirNode) {
  abandon(enter(lock({.start = 5}), 1s).ticket);
  abandon(wait(6).ticket);
  const Call<Reply>& delayed = wait(7);
  waits->on_range_changed(range_at("a"));
  abandon(delayed.ticket);
  EXPECT_EQ(counts().lock_waiters, 0U);

  const Call<Reply>& waiting = wait(8);
  const Call<Reply>& proposed = enter(release(10));
  member().key_space.shut_down();
  EXPECT_EQ(reply_to(waiting), "Locked");
  EXPECT_EQ(await(proposed).code, ReplyCode::unknown);
  EXPECT_EQ(await(wait(9)).code, ReplyCode::unavailable);
}

TEST_F(LockWaits, OnlyADeadlockOfTheCurrentWaitFailsIt) {
  const Call<Reply>& call = wait(5);
  const CallId id = member(2).received<BeginWait>().at(0).call;
  const std::vector<mvcc::Wait> cycle{{10, 5}, {5, 10}};
  const std::pair<const char*, DeadlockDetected> stale[] = {
      {"another incarnation", {{id.incarnation.next(), id.ticket}, cycle}},
      {"another call", {{id.incarnation, 0}, cycle}},
      {"no cycle", {id, {{5, 10}}}},
      {"another holder", {id, {{9, 5}, {5, 9}}}},
  };
  for (const auto& [description, report] : stale) {
    waits->on_deadlock(report);
    EXPECT_EQ(counts().deadlocks, 0U) << description;
  }
  waits->on_range_changed(range_at("a"));
  waits->on_deadlock({id, cycle});
  EXPECT_EQ(counts().deadlocks, 0U) << "the request is about to try again";
  run(1ms);
  waits->on_deadlock({id, cycle});
  EXPECT_EQ(reply_to(call), "Deadlock");
}

TEST_F(LockWaits, TheDetectorKnowsOnlyTheWaitsOfItsLeadership) {
  const auto closes_cycle = [this](Timestamp waiter, Timestamp holder) {
    member(2).messages.clear();
    waits->on_begin(NodeId(2), {{Incarnation(1), waiter}, {waiter, holder}, 1000});
    run(1ms);
    return !member(2).messages.empty();
  };
  EXPECT_FALSE(closes_cycle(1, 2));
  lead(kTable, 1);
  EXPECT_FALSE(closes_cycle(2, 1));
  waits->on_range_table_changed();
  EXPECT_TRUE(closes_cycle(1, 2));
  lead(kTable, 2);
  waits->on_range_table_changed();
  lead(kTable, 1);
  EXPECT_FALSE(closes_cycle(1, 2));
}

}  // namespace
}  // namespace quorate::ranges::test::locking
