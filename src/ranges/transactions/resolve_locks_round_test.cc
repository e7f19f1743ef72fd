#include "ranges/transactions/resolve_locks_round.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

struct ResolveLocksRoundTest : ClusterTest {
  static constexpr Timestamp kPoint = 50;

  ResolveLocksRoundTest() {
    has_transactions = false;
    start();
    resolver.emplace(member().shared, oracle.emplace(member().shared));
  }
  void begin_round() {
    member().routed.clear();
    completions = 0;
    round.emplace(member().shared, *resolver, kPoint, Callback<>::to<&ResolveLocksRoundTest::on_done>(this));
    EXPECT_FALSE(round->is_done());
  }
  void on_done(std::uint64_t) { ++completions; }
  void finish_round() {
    member().refuses = nullptr;
    until([&] { return round->is_done(); });
    EXPECT_EQ(completions, 1);
  }
  /// Each letter of `keys` is locked by a transaction that began at `ts`.
  void lock(ByteView keys, Timestamp ts = kPoint - 1) {
    for (const char key : keys) {
      EXPECT_EQ(submit({&key, 1}, prewrite({&key, 1}, ts)).code, ReplyCode::done);
    }
  }
  std::size_t locks_from(ByteView key) {
    return submit(key, mvcc::ScanLocks{.from = Buffer::copy_of(key), .max_ts = kPoint}).transactional().locks.size();
  }
  template <class Kind>
  static bool is(const Request& request) {
    return request.transactional<Kind>() != nullptr;
  }
  template <class Kind>
  std::ptrdiff_t sent() {
    return std::ranges::count_if(member().routed, is<Kind>);
  }

  std::optional<TimestampOracle> oracle;
  std::optional<LockResolver> resolver;
  std::optional<ResolveLocksRound> round;
  int completions = 0;
};

TEST_F(ResolveLocksRoundTest, ResolvesAllOlderLocksOfAllRanges) {
  split("gp");
  lock("abc");
  lock("h", kPoint);
  lock("wxyz");
  begin_round();
  finish_round();
  for (const ByteView key : {"a", "g", "p"}) {
    EXPECT_EQ(range_at(key).state().gc_state.txn_safe_point, kPoint) << key;
    EXPECT_EQ(locks_from(key), key == "g" ? 1U : 0U) << key;
  }
  EXPECT_EQ(sent<mvcc::ScanLocks>(), 2 + 0 + 3) << "up to the first short page, and only where old locks may be";
}

TEST_F(ResolveLocksRoundTest, IsNotDoneWhileAnyStepFails) {
  lock("a");
  const struct {
    const char* description;
    bool (*fails)(const Request&);
    ReplyCode code;
    bool is_obstacle;
  } rows[] = {
      {"the range is busy", is<mvcc::RaiseSafePoints>, ReplyCode::busy, false},
      {"the write times out", is<mvcc::RaiseSafePoints>, ReplyCode::unknown, true},
      {"the scan is invalid", is<mvcc::ScanLocks>, ReplyCode::invalid, true},
      {"the scan times out", is<mvcc::ScanLocks>, ReplyCode::unavailable, true},
      {"the primary does not respond", is<mvcc::CheckTxnStatus>, ReplyCode::busy, true},
  };
  for (const auto& row : rows) {
    member().refuses = row.fails;
    member().refusal.code = row.code;
    begin_round();
    run(kRequestTimeout + 10ms);
    EXPECT_EQ(completions, 0) << row.description;
    EXPECT_EQ(!round->obstacle().empty(), row.is_obstacle) << row.description;
  }
  finish_round();
  EXPECT_EQ(locks_from("a"), 0U);
}

TEST_F(ResolveLocksRoundTest, IsNotDoneWhileATransactionIsReportedAlive) {
  lock("a");
  member().refuses = is<mvcc::CheckTxnStatus>;
  member().refusal = reply_of({.ttl_ms = 1});
  begin_round();
  run(10ms);
  EXPECT_EQ(completions, 0);
  finish_round();
}

TEST_F(ResolveLocksRoundTest, ARetryCoversAllPartsOfARangeThatHasSplit) {
  split("p");
  lock("h");
  member().refuses = [](const Request& request) {
    return request.range == kFirst && is<mvcc::RaiseSafePoints>(request);
  };
  begin_round();
  run(2ms);
  split("g");
  member().routed.clear();
  finish_round();
  EXPECT_EQ(locks_from("g"), 0U);
  EXPECT_EQ(sent<mvcc::RaiseSafePoints>(), 2);
}

TEST_F(ResolveLocksRoundTest, IsNotDoneWhileTheRangeTableHasAGap) {
  Descriptor left = range_at("a").descriptor();
  left.end = mvcc::encode_key("g");
  ++left.version;
  Call<service::Response>& report = new_call<service::Response>();
  member().shared.range_table.propose(ReportDescriptors{{left}}, report.to());
  await(report);
  begin_round();
  run(kElectionTimeout);
  EXPECT_FALSE(round->is_done());
}

TEST_F(ResolveLocksRoundTest, VisitsSixteenRangesAtATimeAndNoMoreOnAStoppingNode) {
  split("bcdefghijklmnopqr");
  nodes[0].disk_delay = 5ms;
  begin_round();
  run(2ms);
  member().key_space.begin_graceful_stop();
  run(40ms);
  EXPECT_EQ(sent<mvcc::RaiseSafePoints>(), 16);
  EXPECT_FALSE(round->is_done());
}

}  // namespace
}  // namespace quorate::ranges::test
