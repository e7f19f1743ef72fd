// Scripted scenarios of transactions. ../scenario_for_test.h describes the cluster with which each begins.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/admin/transaction_messages.h"
#include "ranges/sim/scenario_for_test.h"

namespace quorate::ranges::simulated {
namespace {

using mvcc::Timestamp;

/// Only clients move the safe point. A transaction is named by its start timestamp.
class TransactionScenario : public Scenario {
 protected:
  static constexpr std::uint64_t kLockTtlMs = 1000;
  static constexpr std::int64_t kHourMs = 3'600'000;

  TransactionScenario()
      : Scenario(key_space(KeySpaceKind::transactional, 3,
                           {.retention = {},
                            .gc_delay = {},
                            .timestamp_window = std::chrono::milliseconds(100),
                            .locks_per_page = 2})) {}

  Transactions& on(Number number) const { return transactions_of(server(number)); }
  /// Much quicker than an admin command, and needs no link to the range table's leader.
  void transfer_leadership(GroupId group, Number from, Number to) {
    server(from).host().replica(group).transfer_leadership(NodeId(to));
    await("the new leader", [&] { return cluster.leader_of(group) == &server(to); });
  }

  // ---- timestamps and safe points
  /// Calls a method of Transactions whose result is a timestamp. Returns 0 if it fails.
  template <class Method, class... Arguments>
  Timestamp ask(Number number, Method method, Arguments... arguments) {
    auto& pending = new_call<Result<Timestamp>>();
    (on(number).*method)(arguments..., Instant::max(), pending.callback());
    return result_of(pending).value_or(0);
  }
  Timestamp timestamp(Number via = kAdmin) { return ask(via, &Transactions::timestamps, 1U); }
  void request_safe_point(Timestamp at) { EXPECT_EQ(ask(kAdmin, &Transactions::raise_safe_point, at), at); }
  Timestamp hold_safe_point(Timestamp at, Duration ttl) {
    return ask(kAdmin, &Transactions::set_service_safe_point, "backup", at, ttl);
  }
  Timestamp safe_point() const { return on(kAdmin).state().safe_point; }
  void await_safe_point(Timestamp at) {
    await("the safe point", [&] { return safe_point() == at; });
  }

  // ---- writes
  static mvcc::Prewrite prewriting(Timestamp start, const std::string& key, const std::string& value,
                                   const std::string& primary) {
    return {.mutations = {{.key = bytes(key), .value = bytes(value)}},
            .primary = bytes(primary),
            .start_ts = start,
            .ttl_ms = kLockTtlMs};
  }
  /// Prewrites `value` to each key. The first key is the primary.
  void prewrite(Timestamp start, const std::vector<std::string>& keys, const std::string& value) {
    for (const std::string& key : keys) {
      require(key, prewriting(start, key, value, keys.front()));
    }
  }
  Reply commit(Timestamp start, const std::string& key) {
    return call(key, mvcc::Commit{{bytes(key)}, start, timestamp()});
  }
  Pending<Reply>& send_one_phase(Timestamp start, const std::string& key, const std::string& value) {
    mvcc::Prewrite request = prewriting(start, key, value, key);
    request.commit_ts = start + 1;
    return send(key, request);
  }
  /// Commits in one phase, and returns the commit timestamp.
  Timestamp write(Timestamp start, const std::string& key, const std::string& value) {
    const Timestamp committed = result_of(send_one_phase(start, key, value)).transactional().commit_ts;
    EXPECT_GT(committed, start);
    return committed;
  }
  /// Prewrites one key of an async commit of `keys`, whose first is the primary.
  Pending<Reply>& send_async(Timestamp start, const std::string& key, const std::vector<std::string>& keys,
                             Timestamp max_commit_ts = 0) {
    mvcc::Prewrite request = prewriting(start, key, "new", keys.front());
    request.async_commit_ts = 1;
    request.max_commit_ts = max_commit_ts;
    for (std::size_t i = 1; i < keys.size() && key == keys.front(); ++i) {
      request.secondaries.push_back(bytes(keys[i]));
    }
    return send(key, request);
  }
  /// Like send_async(), but returns the reply's min_commit_ts.
  Timestamp prewrite_async(Timestamp start, const std::string& key, const std::vector<std::string>& keys,
                           Timestamp max_commit_ts = 0) {
    return result_of(send_async(start, key, keys, max_commit_ts)).transactional().min_commit_ts;
  }
  Pending<Reply>& send_lock(Timestamp start, const std::string& key) {
    return send(key, mvcc::PessimisticLock{{{bytes(key)}}, bytes(key), start, start, kLockTtlMs});
  }

  // ---- reads
  /// The value, "none", "locked" or "too old".
  std::string read(Timestamp at, const std::string& key) { return read_on(leader(key), ReadFrom::leader, at, key); }
  Pending<Reply>& send_read(Number number, ReadFrom from, Timestamp at, const std::string& key) {
    return send_to(number, {range(key).id, range(key).version, mvcc::Get{{bytes(key)}, {at}}, {from}});
  }
  std::string read_on(Number number, ReadFrom from, Timestamp at, const std::string& key) {
    return value_in(result_of(send_read(number, from, at, key)));
  }
  static std::string value_in(const Reply& reply) {
    const std::vector<mvcc::Row>& rows = reply.transactional().rows;
    if (reply.code != ReplyCode::done) {
      return has<mvcc::BelowSafePoint>(reply) ? "too old" : text_of(reply);
    }
    if (rows.empty()) {
      return "none";
    }
    if (rows.front().is_locked) {
      return "locked";
    }
    return std::string(rows.front().value.view());
  }
  /// Resolves the lock on `key`, as a blocked reader does. Returns false if the lock's transaction is alive.
  bool resolve(const std::string& key) {
    const Reply found = require(key, mvcc::ScanLocks{.from = bytes(key), .max_ts = timestamp(), .limit = 1});
    auto& pending = new_call<Result<bool>>();
    on(kAdmin).resolve(found.transactional().locks, Instant::max(), pending.callback());
    const Result<bool> resolved = result_of(pending);
    EXPECT_TRUE(resolved.has_value());
    return resolved.value_or(false);
  }
  /// Waits until the server's safe timestamp is above all that were issued so far, and returns it.
  Timestamp await_safe_timestamp(Number number) {
    const Timestamp now = timestamp();
    await("the safe timestamp", [&] { return on(number).safe_timestamp() > now; });
    return on(number).safe_timestamp();
  }
  void let_locks_expire() { cluster.run_for(std::chrono::milliseconds(kLockTtlMs + 100)); }
  template <class Error>
  static bool has(const Reply& reply) {
    return std::ranges::any_of(reply.transactional().errors,
                               [](const mvcc::KeyError& error) { return std::holds_alternative<Error>(error); });
  }
};

// ---- two-phase commit ---------------------------------------------------------------------------------------

TEST_F(TransactionScenario, AReaderCommitsASecondaryLockWhosePrimaryIsCommitted) {
  split("m");
  const Timestamp start = timestamp();
  prewrite(start, {"a", "z"}, "1");
  commit(start, "a");

  EXPECT_EQ(read(timestamp(), "z"), "locked");
  EXPECT_TRUE(resolve("z"));
  EXPECT_EQ(read(timestamp(), "z"), "1");
  EXPECT_EQ(read(start, "z"), "none");
}

TEST_F(TransactionScenario, AReaderRollsATransactionBackOnlyAfterItsLockHasExpired) {
  split("m");
  const Timestamp start = timestamp();
  prewrite(start, {"a", "z"}, "1");
  EXPECT_FALSE(resolve("z"));

  let_locks_expire();
  EXPECT_TRUE(resolve("z"));
  EXPECT_TRUE(has<mvcc::LockNotFound>(commit(start, "a")));
  EXPECT_EQ(read(timestamp(), "z"), "none");
}

TEST_F(TransactionScenario, AReadOfTheLatestVersionIgnoresOnlyAPrimaryLock) {
  const Timestamp start = timestamp();
  prewrite(start, {"a", "b"}, "1");
  EXPECT_EQ(read(mvcc::kLatest, "a"), "none");

  commit(start, "a");
  EXPECT_EQ(read(mvcc::kLatest, "a"), "1");
  EXPECT_EQ(read(mvcc::kLatest, "b"), "locked");
}

TEST_F(TransactionScenario, APrewriteThatArrivesAfterItsRollbackFails) {
  const Timestamp start = timestamp();
  require("a", mvcc::Rollback{{bytes("a")}, start});
  EXPECT_TRUE(has<mvcc::WriteConflict>(call("a", prewriting(start, "a", "1", "a"))));
}

TEST_F(TransactionScenario, APrimaryThatArrivesAfterItsSecondaryWasRolledBackFails) {
  split("m");
  const Timestamp start = timestamp();
  require("z", prewriting(start, "z", "1", "a"));
  EXPECT_FALSE(resolve("z")) << "the primary may still arrive";
  let_locks_expire();
  EXPECT_TRUE(resolve("z"));

  EXPECT_TRUE(has<mvcc::WriteConflict>(call("a", prewriting(start, "a", "1", "a"))));
}

// ---- one-phase commit ---------------------------------------------------------------------------------------

TEST_F(TransactionScenario, AOnePhaseCommitComesAfterEarlierReadsAndScans) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  wait(0.1);
  const Timestamp reader = timestamp();
  EXPECT_EQ(read(reader, "a"), "old");
  EXPECT_GT(write(start, "a", "new"), reader);

  wait(0.1);
  const Timestamp scanner = timestamp();
  require("b", mvcc::Scan{.from = bytes("b"), .snapshot = {scanner}, .limit = 10});
  EXPECT_GT(write(start, "c", "new"), scanner);
}

TEST_F(TransactionScenario, AOnePhaseCommitComesAfterTheReadsThatAnotherLeaderHasServed) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  lead("a", 2);
  const Timestamp reader = timestamp();
  EXPECT_EQ(read(reader, "a"), "old");

  lead("a", 1);
  write(start, "a", "new");
  EXPECT_EQ(read(reader, "a"), "old");
}

TEST_F(TransactionScenario, ATimestampRequestedInAnEarlierTermDoesNotCoverTheReadsOfAnotherLeader) {
  const auto set_latency = [&](Duration delay) { cluster.network().behaviour = {delay, delay}; };
  const Timestamp start = timestamp(/*via=*/1);
  wait(0.2);

  // The oracle's response for the first commit is delayed, and the oracle gets no further requests from server 1.
  set_latency(timeouts(0.01));
  const TransactionCounts before = on(kAdmin).counts();
  const Pending<Reply>& first = send_one_phase(start, "a", "1");
  await("the request", [&] { return on(kAdmin).counts().timestamp_rounds > before.timestamp_rounds; });
  cluster.network().blackhole(1, kAdmin);
  wait(0.015);
  set_latency(timeouts(0.6));
  await("the response", [&] { return on(kAdmin).counts().timestamps > before.timestamps; });
  wait(0.001);
  set_latency(timeouts(0.001));

  transfer_leadership(group_of(range("a").id), 1, 2);
  const Timestamp reader = timestamp();
  EXPECT_EQ(read(reader, "c"), "none");
  transfer_leadership(group_of(range("a").id), 2, 1);
  send_one_phase(start, "b", "1");
  wait(0.05);
  ASSERT_FALSE(first.result);
  EXPECT_EQ(result_of(first).code, ReplyCode::not_leader);

  const Pending<Reply>& last = send_one_phase(start, "c", "1");
  heal();
  EXPECT_GT(result_of(last).transactional().commit_ts, reader);
}

TEST_F(TransactionScenario, AReadWaitsForAOnePhaseCommitWithAnEarlierTimestamp) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  hang_disk(2, 0.5);
  hang_disk(3, 0.5);
  const Pending<Reply>& committing = send_one_phase(start, "a", "new");
  wait(0.1);
  const Timestamp reader = timestamp();
  ASSERT_FALSE(committing.result);

  EXPECT_EQ(read(reader, "a"), "new");
  EXPECT_LE(result_of(committing).transactional().commit_ts, reader);
}

// ---- async commit -------------------------------------------------------------------------------------------

TEST_F(TransactionScenario, AnAsyncCommitIsCommittedAtTheHighestTimestampOfItsLocks) {
  split("m");
  const Timestamp start = timestamp();
  const Timestamp first = prewrite_async(start, "a", {"a", "z"});
  EXPECT_EQ(read(mvcc::kLatest, "a"), "locked");
  const Timestamp reader = timestamp();
  EXPECT_EQ(read(reader, "z"), "none");
  const Timestamp second = prewrite_async(start, "z", {"a", "z"});
  EXPECT_GT(second, std::max(first, reader));
  EXPECT_EQ(read(timestamp(), "a"), "locked");
  EXPECT_EQ(prewrite_async(start, "a", {"a", "z"}), first);
  require("a", mvcc::TxnHeartbeat{bytes("a"), start, kLockTtlMs, timestamp()});

  EXPECT_FALSE(resolve("a"));
  let_locks_expire();
  EXPECT_TRUE(resolve("a"));
  EXPECT_EQ(read(second - 1, "a"), "none");
  EXPECT_EQ(read(second, "a"), "new");
}

TEST_F(TransactionScenario, AnAsyncCommitThatLacksALockIsRolledBackForGood) {
  const Timestamp start = timestamp();
  prewrite_async(start, "a", {"a", "z"});
  let_locks_expire();
  EXPECT_TRUE(resolve("a"));
  EXPECT_EQ(read(timestamp(), "a"), "none");
  EXPECT_TRUE(has<mvcc::WriteConflict>(result_of(send_async(start, "z", {"a", "z"}))));
}

TEST_F(TransactionScenario, AnAsyncCommitThatFellBackToTwoPhasesIsRolledBack) {
  const Timestamp start = timestamp();
  EXPECT_GT(prewrite_async(start, "a", {"a", "z"}), start);
  EXPECT_EQ(prewrite_async(start, "z", {"a", "z"}, /*max_commit_ts=*/start), 0U);
  let_locks_expire();
  EXPECT_TRUE(resolve("z"));
  EXPECT_EQ(read(timestamp(), "z"), "none");
  EXPECT_TRUE(has<mvcc::LockNotFound>(commit(start, "a")));
}

TEST_F(TransactionScenario, TheServerResolvesAnAsyncCommitForClientsThatCannot) {
  for (const bool uses_cleanup : {false, true}) {
    const Timestamp start = timestamp();
    const Timestamp first = prewrite_async(start, "a", {"a", "z"});
    const Timestamp committed = std::max(first, prewrite_async(start, "z", {"a", "z"}));
    mvcc::CheckTxnStatus check{.primary = bytes("a"), .start_ts = start, .current_ts = mvcc::kLatest};
    EXPECT_EQ(require("a", check).transactional().locks.at(0).secondaries.size(), 1U);

    check.resolves_async_commit = true;
    const Reply reply = uses_cleanup ? require("a", mvcc::Cleanup{bytes("a"), start}) : require("a", check);
    EXPECT_EQ(reply.transactional().commit_ts, committed);
    EXPECT_TRUE(resolve("z"));
  }
}

// ---- reads on followers -------------------------------------------------------------------------------------

TEST_F(TransactionScenario, ACommitComesAfterTheReadsThatAFollowerHasServed) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  const Timestamp reader = timestamp();
  EXPECT_EQ(read_on(2, ReadFrom::any_replica, reader, "a"), "old");
  EXPECT_EQ(on(2).counts().replica_reads, 1U);
  EXPECT_GT(write(start, "a", "new"), reader);
}

TEST_F(TransactionScenario, AReplicaReadWaitsForACommitWithAnEarlierTimestamp) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  hang_disk(2, 0.4);
  hang_disk(3, 0.4);
  const Pending<Reply>& committing = send_one_phase(start, "a", "new");
  wait(0.1);
  const Timestamp reader = timestamp();
  ASSERT_FALSE(committing.result);
  EXPECT_EQ(read_on(2, ReadFrom::any_replica, reader, "a"), "new");
}

TEST_F(TransactionScenario, AReplicaReadThatADeposedLeaderHasRecordedIsRefused) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  const Timestamp reader = timestamp();
  // Stands for a read that server 1 has recorded just before it lost its leadership.
  const Term recorded = status(1, "a").term;
  transfer_leadership(group_of(range("a").id), 1, 3);
  write(start, "b", "other");
  const Request get{range("a").id, range("a").version, mvcc::Get{{bytes("a")}, {reader}}, {ReadFrom::any_replica}};
  auto& pending = new_call<Reply>();
  key_space_on(2).submit(get, Instant::max(), pending.callback(), recorded);
  EXPECT_EQ(result_of(pending).code, ReplyCode::not_leader);
}

TEST_F(TransactionScenario, AStaleReadNeedsNoOtherServerAndWakesNoRange) {
  write(timestamp(), "a", "old");
  await("quiescence", [&] { return status(1, "a").is_quiesced && status(2, "a").is_quiesced; });
  const Timestamp safe = await_safe_timestamp(2);
  EXPECT_EQ(read_on(2, ReadFrom::applied_state, safe, "a"), "old");
  EXPECT_TRUE(status(1, "a").is_quiesced && status(2, "a").is_quiesced);

  isolate(2);
  wait(5);
  EXPECT_EQ(read_on(2, ReadFrom::applied_state, safe, "a"), "old");
  EXPECT_EQ(on(2).counts().stale_reads, 2U);
}

TEST_F(TransactionScenario, ACommitComesAfterTheSafeTimestamp) {
  write(timestamp(), "a", "old");
  const Timestamp start = timestamp();
  const Timestamp safe = await_safe_timestamp(2);
  EXPECT_GT(write(start, "a", "new"), safe);
}

TEST_F(TransactionScenario, AFollowerThatIsBehindServesNoStaleRead) {
  write(timestamp(), "a", "old");
  await_safe_timestamp(2);
  const Timestamp start = timestamp();
  hang_disk(2, 4);
  hang_disk(3, 4);
  send_one_phase(start, "a", "new");
  const Timestamp reader = timestamp();
  wait(1.5);
  const std::string seen = read_on(2, ReadFrom::applied_state, reader, "a");
  EXPECT_NE(seen, "old");
}

TEST_F(TransactionScenario, ASafeTimestampStopsWhenTheLeaderHasChangedUnnoticed) {
  write(timestamp(), "a", "old");
  await_safe_timestamp(2);
  await_safe_timestamp(2);
  cut(2, 3);
  transfer_leadership(group_of(range("a").id), 1, 3);
  write(timestamp(), "a", "new");
  const Timestamp safe = await_safe_timestamp(2);
  EXPECT_NE(read_on(2, ReadFrom::applied_state, safe, "a"), "old");
}

TEST_F(TransactionScenario, TheGcSafePointDoesNotFollowATransactionSafePointThatAClientHasRaised) {
  const Timestamp at = timestamp();
  EXPECT_EQ(ask(kAdmin, &Transactions::raise_txn_safe_point, at), at);
  wait(5);
  EXPECT_EQ(safe_point(), 0U);
  request_safe_point(at - 1);
  await_safe_point(at - 1);
}

// ---- pessimistic locks --------------------------------------------------------------------------------------

TEST_F(TransactionScenario, ADeadlockAcrossServersFailsOneWaiterAndTheOtherGetsItsLock) {
  split("m");
  lead("z", 2);
  const Timestamp first = timestamp();
  const Timestamp second = timestamp();
  result_of(send_lock(first, "a"));
  result_of(send_lock(second, "z"));
  const Pending<Reply>& waiting = send_lock(first, "z");
  wait(1);

  EXPECT_TRUE(has<mvcc::Deadlock>(result_of(send_lock(second, "a"))));
  EXPECT_FALSE(waiting.result);
  require("z", mvcc::PessimisticRollback{{bytes("z")}, second, second});
  EXPECT_EQ(result_of(waiting).code, ReplyCode::done);
}

// ---- timestamps ---------------------------------------------------------------------------------------------

TEST_F(TransactionScenario, AnOracleWithoutAMajorityIssuesNoTimestamp) {
  EXPECT_NE(timestamp(), 0U);
  isolate(kAdmin);
  EXPECT_EQ(timestamp(), 0U) << "another server may be the oracle by now";
}

TEST_F(TransactionScenario, ADeposedOraclePassesItsCallsToTheNewOne) {
  auto& pending = new_call<Result<Timestamp>>();
  on(kAdmin).timestamps(1, Instant::max(), pending.callback());
  transfer_leadership(range_table_group(KeySpaceKind::transactional), kAdmin, 1);
  EXPECT_TRUE(result_of(pending));
}

TEST_F(TransactionScenario, ADeposedOracleReservesNoMoreTimestamps) {
  timestamp();
  transfer_leadership(range_table_group(KeySpaceKind::transactional), kAdmin, 1);
  const std::uint64_t windows = on(kAdmin).counts().windows;
  wait(3);
  EXPECT_EQ(on(kAdmin).counts().windows, windows);
}

TEST_F(TransactionScenario, ATimestampIsReservedInTheRangeTableBeforeItIsIssued) {
  const Timestamp floor = timestamp() + mvcc::timestamp_at(kHourMs);
  const Timestamp issued = ask(kAdmin, &Transactions::timestamp_above, floor);
  EXPECT_GT(issued, floor);
  EXPECT_LT(mvcc::physical_ms_of(issued), on(kAdmin).state().timestamp_window.end_ms);

  crash(kAdmin);
  EXPECT_GT(timestamp(/*via=*/1), issued);
}

TEST_F(TransactionScenario, ABatchOfTimestampsNeverOverflowsTheLogicalPart) {
  constexpr std::uint32_t kCount = kMaxTimestamps - 1;  // two batches almost fill a millisecond
  Timestamp previous = timestamp();
  const auto request = [&] {
    auto& pending = new_call<Result<Timestamp>>();
    on(kAdmin).timestamps(kCount, Instant::max(), pending.callback());
    return &pending;
  };
  for (auto* const batch : {request(), request(), request(), request()}) {
    const Result<Timestamp> last = result_of(*batch);
    ASSERT_TRUE(last);
    const Timestamp first = *last - kCount + 1;
    EXPECT_GT(first, previous);
    EXPECT_EQ(mvcc::physical_ms_of(first), mvcc::physical_ms_of(*last)) << "clients count back in the logical part";
    previous = *last;
  }
}

TEST_F(TransactionScenario, ATimestampFromTheFutureIsRefused) {
  const Timestamp future = timestamp() + mvcc::timestamp_at(kHourMs);
  EXPECT_EQ(call("a", prewriting(future, "a", "1", "a")).code, ReplyCode::invalid);
  EXPECT_EQ(read(timestamp(), "a"), "none");
}

// ---- garbage collection -------------------------------------------------------------------------------------

TEST_F(TransactionScenario, GcRemovesOldVersionsOnlyUpToAServiceSafePoint) {
  const Timestamp first = write(timestamp(), "a", "1");
  write(timestamp(), "a", "2");
  const Timestamp backup = timestamp();
  write(timestamp(), "a", "3");
  EXPECT_EQ(hold_safe_point(backup, std::chrono::hours(1)), backup);
  const Timestamp wanted = timestamp();
  request_safe_point(wanted);

  await_safe_point(backup);
  await("a GC pass", [&] { return on(1).counts().removals > 0; });
  wait(3);
  EXPECT_EQ(read(first, "a"), "too old");
  EXPECT_EQ(read(backup, "a"), "2");

  hold_safe_point(backup, /*ttl=*/{});
  await_safe_point(wanted);
  EXPECT_EQ(read(wanted, "a"), "3");
}

TEST_F(TransactionScenario, AnExpiredServiceSafePointIsNotReported) {
  hold_safe_point(timestamp(), std::chrono::seconds(1));
  EXPECT_EQ(report_on(on(kAdmin), NodeId(kAdmin)).service_safe_points.size(), 1U);
  isolate(kAdmin);  // so that it cannot erase the record
  cluster.run_for(std::chrono::seconds(2));
  ASSERT_EQ(on(kAdmin).state().service_safe_points.size(), 1U);
  EXPECT_TRUE(report_on(on(kAdmin), NodeId(kAdmin)).service_safe_points.empty());
}

TEST_F(TransactionScenario, GcResolvesAllOldLocksBeforeTheSafePointPassesThem) {
  split("m");
  const Timestamp start = timestamp();
  prewrite(start, {"a", "x", "y", "z"}, "1");
  commit(start, "a");
  const Timestamp wanted = timestamp();
  request_safe_point(wanted);

  await_safe_point(wanted);
  EXPECT_EQ(read(wanted, "z"), "1");
}

TEST_F(TransactionScenario, TheSafePointWaitsForARangeThatDoesNotRespond) {
  prewrite(timestamp(), {"a"}, "1");
  const Timestamp wanted = timestamp();
  crash(2);
  crash(3);
  request_safe_point(wanted);
  wait(15);
  EXPECT_EQ(safe_point(), 0U);
  EXPECT_EQ(on(kAdmin).status().gc_blocker, GcBlocker::range);

  start(2);
  await_safe_point(wanted);
  EXPECT_EQ(read(wanted, "a"), "none");
}

TEST_F(TransactionScenario, ANewLeaderWithAWrongClockExpiresNoServiceSafePoint) {
  const Timestamp backup = timestamp();
  hold_safe_point(backup, std::chrono::hours(1));
  request_safe_point(timestamp());
  await_safe_point(backup);
  wait(10);

  // After a restart, server 4 has not compared its clock with the others yet.
  crash(4);
  start(4);
  wait(3);
  cluster.set_clock(server(4), 24 * kHourMs);
  lead_cluster(4);
  wait(10);
  EXPECT_EQ(safe_point(), backup);
  EXPECT_LT(timestamp(), backup + mvcc::timestamp_at(kHourMs));
}

}  // namespace
}  // namespace quorate::ranges::simulated
