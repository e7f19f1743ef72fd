#include "ranges/transactions/safe_point_manager.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

struct SafePointManagerTest : ClusterTest {
  Result<Timestamp> raise(Timestamp to) { return await(begin_call(1, &Transactions::raise_safe_point, to)); }
  Result<Timestamp> raise_txn(Timestamp to) { return await(begin_call(1, &Transactions::raise_txn_safe_point, to)); }
  Result<Timestamp> hold(const std::string& name, Timestamp at, Duration ttl = 1h) {
    return await(begin_call(1, &Transactions::set_service_safe_point, name, at, ttl));
  }
  /// The timestamp that the oracle issues to the next call.
  Timestamp next_timestamp() {
    timestamp();
    run(1ms);
    return status().now;
  }
  SafePointStatus status(std::uint64_t n = 1) { return transactions(n).status(); }
  void block_the_range() {
    member().refuses = [](const Request&) { return true; };
  }
};

TEST_F(SafePointManagerTest, OnlyAServiceSafePointMayBeInTheFuture) {
  start();
  EXPECT_EQ(raise(next_timestamp() + 1).error().code, ErrorCode::invalid);
  EXPECT_EQ(raise_txn(next_timestamp() + timestamp_at(1)).error().code, ErrorCode::invalid);
  EXPECT_EQ(state().txn_safe_point, 0U);
  EXPECT_TRUE(raise(next_timestamp()));
  EXPECT_TRUE(raise_txn(next_timestamp() + timestamp_at(1) - 1)) << "anywhere in this millisecond";
  EXPECT_TRUE(hold("backup", next_timestamp() + timestamp_at(1000)));
}

TEST_F(SafePointManagerTest, TheGcSafePointMovesOnlyAsFarAsRequested) {
  start();
  EXPECT_EQ(raise_txn(50).value(), 50U);
  EXPECT_EQ(raise(30).value(), 30U);
  EXPECT_EQ(raise(20).value(), 30U);
  run(10ms);
  EXPECT_EQ(state().safe_point, 30U);
  EXPECT_EQ(transactions().counts().safe_points, 1U);
}

TEST_F(SafePointManagerTest, OnlyAClientSuspendsTheRetention) {
  options.retention = 10min;
  start();
  EXPECT_EQ(status().now, 0U);
  await(begin_call(1, &Transactions::raise_safe_point_once, timestamp())).value();
  EXPECT_EQ(status().gc_blocker, GcBlocker::none);
  raise(timestamp()).value();
  EXPECT_EQ(status().gc_blocker, GcBlocker::client);
}

TEST_F(SafePointManagerTest, AServiceLearnsWhetherItsSafePointCounts) {
  start();
  raise_txn(50).value();
  for (std::size_t count = 1; count < kMaxServiceSafePoints; ++count) {
    write_to_table(SetServiceSafePoint{{std::to_string(count), 50, kLastTimeMs}});
  }
  constexpr Timestamp kFails = 0;
  const struct {
    const char* description;
    std::string name;
    Timestamp at;
    Duration ttl;
    Timestamp result;
  } rows[] = {
      {"no name", "", 60, 1h, kFails},
      {"too long a name", std::string(kMaxServiceIdBytes + 1, 'n'), 60, 1h, kFails},
      {"the longest name takes the last place", std::string(kMaxServiceIdBytes, 'n'), 60, 1h, 60},
      {"no place, although others hold this timestamp", "new", 50, 1h, kFails},
      {"a move below the transaction safe point", "1", 49, 1h, 50},
      {"a removal", "1", 70, 0s, 70},
  };
  for (const auto& row : rows) {
    EXPECT_EQ(hold(row.name, row.at, row.ttl).value_or(kFails), row.result) << row.description;
  }
}

TEST_F(SafePointManagerTest, GcWaitsForAServiceSafePointUntilItExpires) {
  start();
  hold("backup", 40, 50ms).value();
  EXPECT_EQ(status().overdue, Duration());
  raise(60).value();
  run(10ms);
  EXPECT_EQ(state().safe_point, 40U);
  EXPECT_EQ(status().gc_blocker, GcBlocker::service_safe_point);
  until([&] { return state().safe_point == 60; });
  EXPECT_GT(status().overdue, Duration()) << "the client's safe point is decades old";
}

TEST_F(SafePointManagerTest, NothingExpiresWithoutTheClocksOfAMajority) {
  start();
  hold("backup", 40, 200ms).value();
  raise(60).value();
  add_voter_with_unknown_clock();
  EXPECT_EQ(raise(70).error().code, ErrorCode::busy);
  run(kElectionTimeout);
  EXPECT_EQ(state().txn_safe_point, 40U);
}

TEST_F(SafePointManagerTest, GcWaitsForEveryRange) {
  options.safe_point_step = 20ms;
  start();
  block_the_range();
  raise(60).value();
  run(5ms);
  EXPECT_EQ(status().gc_blocker, GcBlocker::client);
  run(options.safe_point_step);
  raise(70).value();
  EXPECT_EQ(state().safe_point, 0U);
  EXPECT_EQ(status().gc_blocker, GcBlocker::range);
  EXPECT_TRUE(status().reason.starts_with("a range has not raised"));
  member().refuses = nullptr;
  until([&] { return state().safe_point == 70; });
  run(2 * options.safe_point_step);
  EXPECT_EQ(status().gc_blocker, GcBlocker::client);
}

TEST_F(SafePointManagerTest, ANewLeaderTakesOverTheRound) {
  start(2);
  block_the_range();
  member().refusal.code = ReplyCode::invalid;
  raise(60).value();
  run(5ms);
  EXPECT_EQ(status(1).reason, "refused by the test");
  lead(kTable, 2);
  EXPECT_EQ(status(1).gc_blocker, GcBlocker::client);
  member().refuses = nullptr;
  until([&] { return state().safe_point == 60; });
}

TEST_F(SafePointManagerTest, ASlowLogGetsEachCommandOnce) {
  options.safe_point_step = 2ms;
  start();
  timestamp();
  const LogIndex before = replica(kTable).applied();
  nodes[0].disk_delay = 10ms;
  member().key_space.abandon(begin_call(1, &Transactions::raise_safe_point, Timestamp{70}).ticket);
  raise(60).value();
  run(200ms);
  EXPECT_EQ(state().safe_point, 60U);
  EXPECT_EQ(replica(kTable).applied().value() - before.value(), 3U) << "the request and two safe points";
}

TEST_F(SafePointManagerTest, ARefusedWriteIsRepeated) {
  start();
  timestamp();
  overload_range_table_writes();
  EXPECT_EQ(raise(60).value(), 60U);
}

TEST_F(SafePointManagerTest, ACallMayTimeOutBeforeItsWriteIsApplied) {
  start();
  timestamp();
  nodes[0].disk_delay = 30ms;
  TimestampCall& call = new_call<Result<Timestamp>>();
  transactions().raise_safe_point(60, process(1).now() + 10ms, call.to());
  EXPECT_EQ(await(call).error().code, ErrorCode::busy);
  until([&] { return state().wanted == 60; });
}

TEST_F(SafePointManagerTest, AStoppingNodeBeginsNoRound) {
  start();
  member().key_space.begin_graceful_stop();
  raise(60).value();
  run(5ms);
  EXPECT_EQ(state().txn_safe_point, 0U);
  member().shut_down();
  EXPECT_EQ(raise(60).error().code, ErrorCode::busy);
}

TEST_F(SafePointManagerTest, ACallFailsWithoutATimestamp) {
  start();
  for (std::size_t count = 0; count < kMaxPending; ++count) {
    begin_call(1, &Transactions::timestamps, 1U);
  }
  EXPECT_EQ(raise(60).error().code, ErrorCode::busy);
}

}  // namespace
}  // namespace quorate::ranges::test
