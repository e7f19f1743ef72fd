#include "ranges/transactions/lock_resolver.h"

#include <gtest/gtest.h>

#include "ranges/transactions/locking_for_test.h"

namespace quorate::ranges::test::locking {
namespace {

constexpr Timestamp kLive = timestamp_at(50);
constexpr Timestamp kExpired = timestamp_at(51);
constexpr Timestamp kForGc = mvcc::kLatest;

/// The keys from "x" on are in a second range. The resolver gets all locks except that of the primary key "a".
class LockResolution : public LockingTest {
 protected:
  struct Row {
    const char* description;
    std::vector<mvcc::Operation> history;
    Timestamp now;
    const char* keys;
    std::size_t requests;
    bool is_resolved = true;
  };

  void SetUp() override {
    LockingTest::SetUp();
    split("x");
    lead(group_of(range_at("x").id), 1);
  }
  static mvcc::Operation pessimistic(ByteView name, std::uint64_t ttl_ms = 50) {
    return mvcc::PessimisticLock{{{key(name)}}, key(), 10, 12, ttl_ms};
  }
  void prepare(const std::vector<mvcc::Operation>& history) {
    begin(request_at("a", mvcc::EraseRange{{}, key("x")}));
    begin(request_at("x", mvcc::EraseRange{key("x"), {}}));
    for (const mvcc::Operation& operation : history) {
      const std::vector<ByteView> names = mvcc::keys_of(operation);
      EXPECT_EQ(submit(names.empty() ? "a" : names.front(), operation).code, ReplyCode::done);
    }
    member().routed.clear();
  }
  std::vector<mvcc::Lock> locks_from(ByteView name) {
    return submit(name, mvcc::ScanLocks{.from = key(name), .max_ts = 99}).transactional().locks;
  }
  Call<Result<bool>>& begin_resolving(Timestamp now, Duration timeout = 1s) {
    std::vector<mvcc::Lock> locks = locks_from("b");
    std::ranges::copy(locks_from("x"), std::back_inserter(locks));
    Call<Result<bool>>& call = new_call<Result<bool>>();
    const auto ends = now == kForGc ? LockResolver::Ends::all : LockResolver::Ends::expired;
    call.ticket = resolver->resolve(locks, ends, process(1).now() + timeout, call.to());
    return call;
  }
  /// "a@20" is committed at 20, and "a!" is locked.
  std::string list_keys() {
    std::string text;
    for (const ByteView from : {"a", "x"}) {
      const Reply scan = submit(from, mvcc::Scan{key(from), {}, {.ts = 99, .ignores_locks = true}, 9});
      for (const mvcc::Row& row : scan.transactional().rows) {
        text.append(" ").append(row.key.view()).append("@").append(std::to_string(row.commit_ts));
      }
      for (const mvcc::Lock& one : locks_from(from)) {
        text.append(" ").append(one.key.view()).append("!");
      }
    }
    return text.erase(0, 1);
  }
  void check(std::initializer_list<Row> rows) {
    for (const Row& row : rows) {
      SCOPED_TRACE(row.description);
      prepare(row.history);
      const Call<Result<bool>>& call = begin_resolving(row.now);
      run(1ms);
      issue(row.now);
      EXPECT_EQ(await(call).value(), row.is_resolved);
      EXPECT_EQ(member().routed.size(), row.requests);
      EXPECT_EQ(list_keys(), row.keys);
    }
  }

  const mvcc::Operation both_ = write({.keys = "ab"});
  const mvcc::Operation commit_ = mvcc::Commit{keys(), 10, 20};
  const mvcc::Operation async_ = write({.keys = "ab", .async = 20, .secondaries = "xb"});
  const mvcc::Operation last_async_ = write({.keys = "x", .async = 30});
};

TEST_F(LockResolution, ALockGetsTheOutcomeOfItsPrimary) {
  check({
      {"committed", {write({.keys = "abcd"}), write({.keys = "x"}), commit_}, kLive, "a@20 b@20 c@20 d@20 x@20", 4},
      {"committed, for GC", {both_, commit_}, kForGc, "a@20 b@20", 2},
      {"two transactions", {both_, write({.keys = "c", .start = 5}), commit_}, kExpired, "a@20 b@20", 4},
      {"live", {write({.keys = "abc"})}, kLive, "a! b! c!", 1, false},
      {"live, for GC", {both_}, kForGc, "", 2},
      {"expired", {both_}, kExpired, "", 2},
      {"the primary may still come", {write({.keys = "b"})}, kLive, "b!", 1, false},
      {"the outcome is removed", {write({.keys = "x"}), mvcc::RaiseSafePoints{11, 11}}, kLive, "", 2},
  });
}

TEST_F(LockResolution, APessimisticLockGoesOnlyIfItsTransactionIsNotAlive) {
  mvcc::Prewrite secondary = std::get<mvcc::Prewrite>(write({}));
  secondary.primary = key("c");
  check({
      {"live", {pessimistic("b")}, kLive, "b!", 0, false},
      {"its primary is live", {pessimistic("a", 99), pessimistic("b")}, kExpired, "a! b!", 1, false},
      {"for GC", {pessimistic("a"), pessimistic("x")}, kForGc, "a!", 1},
      {"its primary is now a secondary", {secondary, pessimistic("b")}, kExpired, "a!", 2},
      {"expired", {pessimistic("a"), pessimistic("b")}, kExpired, "", 2},
  });
  EXPECT_EQ(reply_to(send(both_)), "ok") << "the transaction is not rolled back";
}

TEST_F(LockResolution, AKeyInAGapOfTheRangeTableIsNotResolved) {
  prepare({pessimistic("z")});
  const std::vector<mvcc::Lock> locks = locks_from("x");
  Descriptor parent = range_at("x").descriptor();  // of a split whose child is not listed yet
  parent.end = mvcc::encode_key("y");
  ++parent.version;
  member().shared.range_table.propose(ReportDescriptors{{parent}}, new_call<service::Response>().to());
  until([this] { return !member().key_space.locate(mvcc::encode_key("z")); });

  Call<Result<bool>>& call = new_call<Result<bool>>();
  call.ticket = resolver->resolve(locks, LockResolver::Ends::all, process(1).now() + 10ms, call.to());
  EXPECT_FALSE(await(call).has_value());
  EXPECT_TRUE(member().routed.empty());
}

TEST_F(LockResolution, AnAsyncCommitIsDecidedByAllOfItsKeys) {
  check({
      {"live", {async_}, kLive, "a! b!", 1, false},
      {"all are prewritten", {async_, last_async_}, kExpired, "b@30 a! x@30", 5},
      {"one is missing", {async_}, kExpired, "a!", 3},
      {"the last is missing", {write({.async = 20, .secondaries = "xb"}), last_async_}, kExpired, "a!", 4},
      {"one is committed", {async_, write({.keys = "x", .commit = 40})}, kExpired, "b@40 a! x@40", 3},
      {"one fell back to two phases", {async_, write({.keys = "x"})}, kExpired, "", 5},
  });
  submit("x", mvcc::RaiseSafePoints{11, 11});
  check({{"the outcome of one is removed", {async_}, kExpired, "a!", 3}});
}

TEST_F(LockResolution, ARefusalIsNoOutcome) {
  member().refuses = [this](const Request&) { return member().routed.size() % 2 == 1; };
  nodes[1].disk_delay = 2ms;  // a slow request is not sent again
  check({{"each request fails once", {async_, last_async_}, kForGc, "b@30 a! x@30", 10}});
  member().refuses = [](const Request&) { return true; };
  prepare({both_});
  EXPECT_FALSE(await(begin_resolving(kForGc, 10ms)).has_value());
}

TEST_F(LockResolution, EndsWithItsCallerOrItsNode) {
  prepare({async_, last_async_});
  for (const std::size_t last : {1U, 2U, 4U}) {
    const Ticket ticket = begin_resolving(kForGc).ticket;
    member().refuses = [this, ticket, last](const Request&) {
      abandon(member().routed.size() == last ? ticket : 0);
      return false;
    };
    run(6ms);
    EXPECT_EQ(std::exchange(member().routed, {}).size(), last);
  }
  abandon(begin_resolving(kLive).ticket);
  overload_oracle();
  EXPECT_FALSE(await(begin_resolving(kLive)).has_value());
  issue(kLive);
  EXPECT_TRUE(member().routed.empty());
  member().key_space.shut_down();
  EXPECT_FALSE(await(begin_resolving(kForGc)).has_value());
}

class AsyncCommitOfOldClients : public ClusterTest {
 protected:
  void SetUp() override {
    start();
    timestamp();
  }
  /// Bypasses the choice of a commit timestamp.
  void prepare() {
    const mvcc::Operation operation = write({.keys = "ab", .async = 20, .secondaries = "b"});
    member().key_space.submit(request_at("a", mvcc::EraseRange()), Instant::max(), {});
    member().key_space.submit(request_at("a", operation), Instant::max(), {});
    run(1ms);
  }
  Call<Reply>& clean_up(Duration timeout = 1s) {
    return begin(request_at("a", mvcc::Cleanup{key(), 10}), 1, process(1).now() + timeout);
  }
};

TEST_F(AsyncCommitOfOldClients, IsResolvedOnceItHasExpired) {
  const auto status = [](Timestamp now, bool resolves) {
    return mvcc::CheckTxnStatus{.primary = key(), .start_ts = 10, .current_ts = now, .resolves_async_commit = resolves};
  };
  const struct {
    const char* description;
    mvcc::Operation request;
    const char* reply;
  } rows[] = {
      {"a cleanup of a live one", mvcc::Cleanup{key(), 10, kLive}, "Locked"},
      {"a cleanup of an expired one", mvcc::Cleanup{key(), 10, kExpired}, "commit=20"},
      {"a cleanup without a time", mvcc::Cleanup{key(), 10}, "commit=20"},
      {"the status of a live one", status(kLive, true), "locks=1 ttl=50"},
      {"the status of an expired one", status(kExpired, true), "commit=20"},
      {"the client resolves it itself", status(kExpired, false), "locks=1 ttl=50"},
      {"a read", get("a", kExpired), "Locked exists"},
  };
  for (const auto& row : rows) {
    prepare();
    EXPECT_EQ(mvcc::test::describe(submit("a", row.request).transactional()), row.reply) << row.description;
  }
}

TEST_F(AsyncCommitOfOldClients, HasAnUnknownOutcomeIfItsResolutionIsInterrupted) {
  prepare();
  member().key_space.abandon(clean_up().ticket);
  const Ticket later = clean_up().ticket;
  until([this] { return !member().routed.empty(); });
  member().key_space.abandon(later);
  run(5ms);

  prepare();
  member().refuses = [](const Request&) { return true; };
  const Reply late = await(clean_up(10ms));
  EXPECT_EQ(late.code, ReplyCode::unknown);
  EXPECT_TRUE(late.reason.ends_with("does not respond")) << late.reason;
  const Call<Reply>& stopped = clean_up();
  run(2ms);
  member().key_space.shut_down();
  EXPECT_EQ(await(stopped).code, ReplyCode::unknown);
  EXPECT_EQ(await(clean_up()).code, ReplyCode::unavailable);
}

}  // namespace
}  // namespace quorate::ranges::test::locking
