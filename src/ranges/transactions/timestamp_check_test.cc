#include "ranges/transactions/timestamp_check.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

struct TimestampCheckTest : ClusterTest {
  static bool is_too_old(const Reply& reply) {
    const std::vector<mvcc::KeyError>& errors = reply.transactional().errors;
    return !errors.empty() && std::holds_alternative<mvcc::BelowSafePoint>(errors.front());
  }
  /// Locks three keys, which is more than a page. Returns the request that rolls them back.
  Request lock_three_keys() {
    const Timestamp ts = timestamp();
    for (const char* key : {"k", "l", "m"}) {
      submit(key, prewrite(key, ts));
    }
    return request_at("k", mvcc::ResolveLock{.outcomes = {{ts}}});
  }
  std::uint64_t locks() { return range_at("k").state().gc_state.locks; }
};

TEST_F(TimestampCheckTest, RefusesTimestampsThatTheClusterHasNotReached) {
  start();
  const Timestamp issued = timestamp();
  const Timestamp end = timestamp_at(state().timestamp_window.end_ms);
  submit("p", prewrite("p", issued));
  const auto push_above = [&](Timestamp ts) { return mvcc::CheckTxnStatus{Buffer::copy_of("p"), issued, ts}; };
  const struct {
    const char* description;
    mvcc::Operation operation;
    ReplyCode code;
    std::uint64_t rounds;
  } rows[] = {
      {"a push to an issued timestamp", push_above(issued), ReplyCode::done, 0},
      {"a push to a later timestamp in the past", push_above(issued + 1), ReplyCode::done, 1},
      {"a push to the future, within the window", push_above(end - 1), ReplyCode::invalid, 1},
      {"a read within the window", get("k", end - 1), ReplyCode::done, 0},
      {"a read at the end of the window", get("k", end), ReplyCode::invalid, 1},
      {"a write at the end of the window", prewrite("k", end), ReplyCode::invalid, 1},
  };
  for (const auto& row : rows) {
    const std::uint64_t before = transactions().counts().timestamp_rounds;
    EXPECT_EQ(submit("k", row.operation).code, row.code) << row.description;
    EXPECT_EQ(transactions().counts().timestamp_rounds - before, row.rounds) << row.description;
  }
  run(1ms);
  EXPECT_EQ(submit("p", push_above(transactions().status().now)).code, ReplyCode::done)
      << "the oracle's next timestamp";
}

TEST_F(TimestampCheckTest, FailsIfTheOracleDoesNotRespond) {
  start();
  add_voter_with_unknown_clock();
  EXPECT_EQ(submit("k", get("k", 1)).code, ReplyCode::unavailable);
}

TEST_F(TimestampCheckTest, EnforcesTheSafePointForARangeThatHasMissedIt) {
  start();
  const Timestamp point = timestamp();
  force_safe_point(point);
  run(options.gc_delay + 1ms);
  for (const Timestamp ts : {point - 1, point}) {
    for (const Request& request :
         {request_at("a", get("a", ts)), request_at("b", prewrite("b", ts)), request_at("c", pessimistic_lock("c", ts)),
          Request{kUnknown, 1, prewrite("d", ts)}}) {
      EXPECT_EQ(is_too_old(await(begin(request))), ts < point);
    }
  }
  EXPECT_FALSE(is_too_old(submit("e", prewrite("e", point + 1))));
}

TEST_F(TimestampCheckTest, ARepeatedCommitBelowTheSafePointLearnsThatItHasSucceeded) {
  start();
  const mvcc::Prewrite write = one_phase_commit("k", timestamp());
  const Timestamp point = timestamp();
  const Timestamp commit_ts = submit("k", write).transactional().commit_ts;
  begin_call(1, &Transactions::raise_safe_point, point);
  until([&] { return state().safe_point == point; });
  EXPECT_EQ(submit("k", write).transactional().commit_ts, commit_ts);
}

TEST_F(TimestampCheckTest, ARequestWithoutKeysResolvesTheWholeRangeInPages) {
  start();
  split("g");
  const Request roll_back = lock_three_keys();
  const Timestamp ts = timestamp();
  for (const char* key : {"x", "y", "z"}) {
    submit(key, pessimistic_lock(key, ts));
  }
  const struct {
    const char* description;
    Request request;
    ReplyCode code;
    std::uint64_t locks_left, reads;
  } rows[] = {
      {"no transaction", request_at("k", mvcc::ResolveLock{}), ReplyCode::invalid, 6, 0},
      {"an unknown range", {kUnknown, 1, roll_back.operation}, ReplyCode::no_replica, 6, 0},
      {"a listed key", request_at("k", mvcc::PessimisticRollback{{Buffer::copy_of("x")}, ts, ts}), ReplyCode::done, 5,
       0},
      {"a full page and a short one", roll_back, ReplyCode::done, 2, 2},
      {"a full page and an empty one", request_at("k", mvcc::PessimisticRollback{{}, ts, ts}), ReplyCode::done, 0, 2},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    const std::uint64_t before = member().key_space.counts().reads;
    EXPECT_EQ(await(begin(row.request)).code, row.code);
    EXPECT_EQ(locks(), row.locks_left);
    EXPECT_EQ(member().key_space.counts().reads - before, row.reads);
  }
}

TEST_F(TimestampCheckTest, PagingEndsAtTheDeadline) {
  start();
  const Request roll_back = lock_three_keys();
  EXPECT_EQ(await(begin(roll_back, 1, process(1).now() + 1ms)).code, ReplyCode::unavailable);
  EXPECT_EQ(locks(), 1U);
}

TEST_F(TimestampCheckTest, APageThatMayStillBeWrittenIsReportedAsUnknown) {
  start();
  const Request roll_back = lock_three_keys();
  nodes[0].disk_delay = 1s;
  EXPECT_EQ(await(begin(roll_back, 1, process(1).now() + 20ms)).code, ReplyCode::unknown);
}

TEST_F(TimestampCheckTest, RefusesRequestsWhenItIsOverloadedOrStopped) {
  start();
  const Request roll_back = lock_three_keys();
  for (std::size_t count = 0; count < kMaxPending; ++count) {
    begin(roll_back);
  }
  EXPECT_EQ(await(begin(roll_back)).code, ReplyCode::busy);
  member().shut_down();
  EXPECT_EQ(await(begin(roll_back)).code, ReplyCode::unavailable);
}

}  // namespace
}  // namespace quorate::ranges::test
