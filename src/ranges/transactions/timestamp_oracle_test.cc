#include "ranges/transactions/timestamp_oracle.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

struct TimestampOracleTest : ClusterTest {
  static constexpr std::int64_t kHourMs = 3'600'000;

  TimestampCall& ask(std::uint64_t n = 1, std::uint32_t count = 1) {
    return begin_call(n, &Transactions::timestamps, count);
  }
  Result<Timestamp> above(Timestamp floor) { return await(begin_call(1, &Transactions::timestamp_above, floor)); }
  std::uint64_t time_ms(std::uint64_t n = 1) { return physical_ms_of(transactions(n).status().now); }
  std::uint64_t window_end_ms() { return state().timestamp_window.end_ms; }
  TransactionCounts counts() { return transactions().counts(); }
};

TEST_F(TimestampOracleTest, RefusesCountsAndFloorsBeyondTheLimits) {
  start(2);
  for (const auto& [count, is_valid] :
       {std::pair(0U, false), {1U, true}, {kMaxTimestamps, true}, {kMaxTimestamps + 1, false}}) {
    member(2).responses.clear();
    member(1).inject_request<OracleCall>(2, {.count = count});
    EXPECT_EQ(await(ask(1, count)).has_value(), is_valid) << count;
    timestamp();
    EXPECT_EQ(member(2).responses.size(), is_valid ? 1U : 0U) << count;
  }
  EXPECT_EQ(above(timestamp_at(kLastTimeMs)).error().code, ErrorCode::invalid);
}

TEST_F(TimestampOracleTest, ConcurrentCallsShareARoundAndNoBatchSpansTwoMilliseconds) {
  start();
  timestamp();
  const TimestampCall& first = ask();
  member().key_space.abandon(ask().ticket);
  const TimestampCall& second = ask(1, kMaxTimestamps);
  const Timestamp third = await(ask(1, kMaxTimestamps)).value();
  EXPECT_EQ(*await(second), *await(first) + kMaxTimestamps);
  EXPECT_EQ(third, timestamp_at(physical_ms_of(*await(first)) + 1) + kMaxTimestamps - 1);
  EXPECT_EQ(counts().timestamp_rounds, 2U);
}

TEST_F(TimestampOracleTest, RunsAheadOfTheTimeByAtMostAQuarterOfAWindow) {
  options.timestamp_window = 80ms;
  start();
  timestamp();
  run(1ms);
  for (int batch = 0; batch < 2 * 30; ++batch) {  // two batches fill a millisecond
    ask(1, kMaxTimestamps);
  }
  run(2ms);
  EXPECT_EQ(counts().timestamps / kMaxTimestamps, 2U * (1 + 2 + 20));
  EXPECT_EQ(counts().timestamp_rounds, 2U);
}

TEST_F(TimestampOracleTest, StaysWithinTheCommittedWindowEvenIfTheLogIsSlowerThanAWindow) {
  options.timestamp_window = 20ms;
  start();
  timestamp();
  nodes[0].disk_delay = 50ms;
  for (const std::uint64_t end_ms = window_end_ms(); time_ms() <= end_ms;) {
    const Timestamp issued = timestamp();
    ASSERT_LT(physical_ms_of(issued), window_end_ms());
  }
  EXPECT_EQ(counts().windows, 3U) << "one reservation at a time";
  EXPECT_EQ(counts().timestamp_rounds, counts().timestamps) << "a waiting call needs no second round";
}

TEST_F(TimestampOracleTest, ExtendsTheWindowAheadOfTimeUntilItIsIdle) {
  options.timestamp_window = 20ms;
  start();
  timestamp();
  run(200ms);
  EXPECT_EQ(counts().windows, 1U + 10) << "twice per window, for five windows";
  const std::uint64_t now_ms = time_ms();
  EXPECT_GE(physical_ms_of(timestamp()), now_ms) << "the expired window is not used";
}

TEST_F(TimestampOracleTest, ANewLeaderBeginsAfterTheLastWindow) {
  start(2);
  timestamp();
  const std::uint64_t end_ms = window_end_ms();
  lead(kTable, 2);
  EXPECT_GE(physical_ms_of(timestamp(1)), end_ms);
  lead(kTable, 1);
  EXPECT_EQ(state().timestamp_window.holder, NodeId(2)) << "only a call makes a leader take the window";
  EXPECT_EQ(traces.counts["transactions.window_taken_over"], 1);
}

TEST_F(TimestampOracleTest, ARestartedLeaderBeginsAfterItsLastWindow) {
  start();
  timestamp();
  const std::uint64_t end_ms = window_end_ms();
  restart(1);
  EXPECT_GE(physical_ms_of(timestamp()), end_ms);
}

TEST_F(TimestampOracleTest, AFormerLeaderDoesNotExtendItsWindow) {
  options.timestamp_window = 20ms;
  start(2);
  timestamp();
  lead(kTable, 2);
  const std::uint64_t end_ms = window_end_ms();
  run(30ms);
  EXPECT_EQ(window_end_ms(), end_ms);
}

TEST_F(TimestampOracleTest, ALeaderWithoutAMajorityIssuesNothing) {
  start(2);
  timestamp();
  network.cut = {2};
  EXPECT_EQ(await(ask()).error().code, ErrorCode::busy);
}

TEST_F(TimestampOracleTest, AFailedRoundIsRepeated) {
  start();
  timestamp();
  const TimestampCall& call = ask();
  member().key_space.abandon(ask().ticket);
  overload_range_table();
  EXPECT_TRUE(await(call));
  EXPECT_EQ(counts().timestamp_rounds, 3U);
}

TEST_F(TimestampOracleTest, AFormerLeaderPassesOnOnlyItsOwnCalls) {
  start(2);
  replica(kTable).transfer_leadership(NodeId(2));
  member(1).inject_request<OracleCall>(2, {.count = 1});
  EXPECT_TRUE(await(ask()));
  EXPECT_EQ(member(2).requested<OracleCall>().size(), 1U);
}

TEST_F(TimestampOracleTest, AFollowerRepeatsItsRequestAndAsksANewLeaderAtOnce) {
  start(3);
  member(1).drops_messages = true;
  const TimestampCall& call = ask(3);
  run(kElectionTimeout / 4);
  EXPECT_EQ(member(1).requested<OracleCall>().size(), 2U);
  lead(kTable, 2);
  EXPECT_EQ(member(2).requested<OracleCall>().size(), 1U);
  EXPECT_TRUE(await(call));
}

TEST_F(TimestampOracleTest, IgnoresAResponseForAnotherIncarnationAndADuplicate) {
  start(2);
  const Timestamp old = timestamp(2);
  service::CallMessage request = member(1).requested<OracleCall>().at(0);
  const TimestampCall& call = ask(2);
  member(2).inject_response<OracleCall>(1, request, old);
  ++request.number;
  request.incarnation = Incarnation(99);
  member(2).inject_response<OracleCall>(1, request, old);
  EXPECT_GT(await(call).value(), old);
}

TEST_F(TimestampOracleTest, AFloorMovesTheTimeOnlyForward) {
  options.timestamp_window = 20ms;
  start();
  EXPECT_EQ(transactions().timestamp_lead(), Duration());
  const Timestamp first = timestamp();
  const Timestamp floor = first + timestamp_at(kHourMs);
  EXPECT_GT(above(floor).value(), floor);
  EXPECT_GT(above(first).value(), floor);
  EXPECT_GE(transactions().timestamp_lead(), 1h);
}

TEST_F(TimestampOracleTest, TheTimeFollowsAJumpOfTheWallClockOnlyAfterARestart) {
  start();
  const Timestamp later = timestamp() + timestamp_at(kHourMs);
  process(1).wall_offset_ms += kHourMs;
  EXPECT_LT(timestamp(), later);
  restart(1);
  EXPECT_GT(timestamp(), later);
}

TEST_F(TimestampOracleTest, ANodeAdoptsTheTimeOfAnotherNodesWindowOnce) {
  start();
  write_to_table(ReserveWindow{NodeId(2), Incarnation(1), 5000, 1000});
  run(20ms);
  write_to_table(RaiseTxnSafePoint{1});
  EXPECT_GE(time_ms(), 5020U);
  EXPECT_LT(time_ms(), 6000U);
}

TEST_F(TimestampOracleTest, DoesNothingWithoutTheClocksOfAMajority) {
  options.timestamp_window = 400ms;
  start();
  const Timestamp floor = timestamp() + timestamp_at(kHourMs);
  add_voter_with_unknown_clock();
  EXPECT_EQ(transactions().timestamp_lead(), Duration());
  EXPECT_FALSE(await(ask()));
  EXPECT_FALSE(above(floor));
  EXPECT_LT(time_ms(), physical_ms_of(floor));
  EXPECT_EQ(counts().windows, 1U);
}

TEST_F(TimestampOracleTest, DoesNothingAfterAShutdown) {
  options.timestamp_window = 20ms;
  start();
  timestamp();
  member().shut_down();
  member().inject_request<OracleCall>(2, {.count = 1});
  EXPECT_EQ(await(ask()).error().code, ErrorCode::busy);
  run(20ms);
  EXPECT_EQ(counts().windows, 1U);
}

TEST_F(TimestampOracleTest, ARefusedReservationIsRepeatedAfterAPause) {
  start();
  overload_range_table_writes();
  EXPECT_TRUE(await(ask()));
  EXPECT_GT(counts().windows, 1U);
}

}  // namespace
}  // namespace quorate::ranges::test
