// The rules for ending transactions. Each row has a history, a request, its reply and its changes.

#include <gtest/gtest.h>

#include "ranges/mvcc/lock_expiry.h"
#include "ranges/mvcc/rules_for_test.h"

namespace quorate::ranges::mvcc::test {
namespace {

constexpr Timestamp kLive = timestamp_at(50);
constexpr Timestamp kExpired = timestamp_at(51);

Operation status(CheckTxnStatus request) {
  request.primary = request.primary.empty() ? key() : request.primary;
  request.start_ts = 10;
  return request;
}

TEST(CommitRules, CommitOnlyPrewrittenKeys) {
  const Operation at_20 = Commit{keys(), 10, 20};
  check({
      {"a put", {write({})}, at_20, "commit=20", "a: version=20"},
      {"an erasure", {other_commit(5), write({.kind = Kind::erase})}, at_20, "commit=20", "a: nothing"},
      {"only a lock", {other_commit(5), write({.kind = Kind::lock})}, at_20, "commit=20", "a: version=5"},
      {"at min_commit_ts", {write({.min = 20})}, at_20, "commit=20", "a: version=20"},
      {"below min_commit_ts", {write({.min = 21})}, at_20, "CommitTsExpired"},
      {"not after the last commit", {other_commit(20), write({.for_update = 20})}, at_20, "CommitTsExpired"},
      {"a retry", {write({.commit = 15})}, at_20, "commit=15"},
      {"a pessimistic lock", {lock({})}, at_20, "LockNotFound"},
      {"another transaction's lock", {write({.start = 5})}, at_20, "LockNotFound"},
      {"rolled back", {write({}), Rollback{keys(), 10}}, at_20, "LockNotFound"},
      {"one key of two", {write({})}, Commit{keys("ab"), 10, 20}, "LockNotFound"},
      {"unknown at the safe point", {safe_point(10)}, at_20, "LockNotFound"},
      {"unknown below the safe point", {safe_point(11)}, at_20, "BelowSafePoint"},
  });
}

TEST(RollbackRules, NeverUndoACommit) {
  const Operation undo = Rollback{keys(), 10};
  check({
      {"its lock", {write({})}, undo, "ok", "a: rollback=10"},
      {"before the prewrite", {}, undo, "ok", "a: rollback=10"},
      {"another transaction's lock", {write({.start = 5})}, undo, "ok", "a: rollback=10 put=5"},
      {"a retry", {undo}, undo, "ok"},
      {"committed", {write({.commit = 20})}, undo, "AlreadyCommitted"},
      {"overwritten", {write({.commit = 20}), write({.start = 21, .commit = 22})}, undo, "AlreadyCommitted"},
      {"unknown below the safe point", {safe_point(11)}, undo, "BelowSafePoint"},
      {"locked below the safe point", {write({}), safe_point(11)}, undo, "ok", "a: rollback=10"},
      {"ended below the safe point", {undo, safe_point(11)}, undo, "ok"},
  });
}

TEST(RollbackRules, ACleanupSparesLiveLocksAndAsyncCommits) {
  check({
      {"live", {write({})}, Cleanup{key(), 10, kLive}, "Locked"},
      {"expired", {write({})}, Cleanup{key(), 10, kExpired}, "ok", "a: rollback=10"},
      {"without a time", {write({})}, Cleanup{key(), 10}, "ok", "a: rollback=10"},
      {"an async commit", {write({.async = 20})}, Cleanup{key(), 10, kExpired}, "Locked"},
      {"committed", {write({.commit = 20})}, Cleanup{key(), 10}, "commit=20"},
      {"another transaction's lock", {write({.start = 5})}, Cleanup{key(), 10, kLive}, "ok", "a: rollback=10 put=5"},
  });
}

TEST(LockExpiry, DoesNotOverflow) {
  EXPECT_FALSE(is_expired({.start_ts = timestamp_at(9), .ttl_ms = 50}, timestamp_at(8)));
  EXPECT_TRUE(is_expired({.start_ts = 10, .ttl_ms = UINT64_MAX}, kLatest));
}

TEST(TxnStatusRules, RollBackOnlyAnExpiredPrimaryLock) {
  const Operation late = status({.current_ts = kExpired});
  const Operation for_pessimistic = status({.current_ts = kExpired, .is_for_pessimistic_lock = true});
  const Operation secondary = write({.keys = "b"});
  check({
      {"live", {write({})}, status({.current_ts = kLive}), "locks=1 ttl=50"},
      {"expired", {write({})}, late, "expired", "a: rollback=10"},
      {"after a heartbeat", {write({}), TxnHeartbeat{key(), 10, 51}}, late, "locks=1 ttl=51"},
      {"an async commit", {write({.async = 20})}, late, "locks=1 ttl=50"},
      {"one that fell back",
       {write({.async = 20})},
       status({.current_ts = kExpired, .forces_sync_commit = true}),
       "expired",
       "a: rollback=10"},
      {"both locks are pessimistic", {lock({})}, for_pessimistic, "unlocked", "a: nothing"},
      {"only the primary is", {lock({})}, late, "expired", "a: rollback=10"},
      {"only the secondary is", {write({})}, for_pessimistic, "expired", "a: rollback=10"},
      {"the right primary", {write({})}, status({.verifies_primary = true}), "locks=1 ttl=50"},
      {"the wrong primary", {secondary}, status({.primary = key("b"), .verifies_primary = true}), "PrimaryMismatch"},
      {"an unverified primary", {secondary}, status({.primary = key("b")}), "locks=1 ttl=50"},
  });
}

TEST(TxnStatusRules, AReaderMayIgnoreOnlyALockThatCommitsAfterIt) {
  const Operation reader = status({.caller_start_ts = 20});
  check({
      {"pushes the lock", {write({.min = 20})}, reader, "locks=1 ttl=50 pushed", "a: put=10 min=21"},
      {"never pulls it back", {write({.min = 30})}, reader, "locks=1 ttl=50 pushed"},
      {"a lock that cannot be pushed", {write({})}, reader, "locks=1 ttl=50"},
      {"an async commit", {write({.async = 15})}, reader, "locks=1 ttl=50"},
      {"a read of the latest", {write({.min = 11})}, status({.caller_start_ts = kLatest}), "locks=1 ttl=50 pushed"},
      {"no reader", {write({.min = 11})}, status({}), "locks=1 ttl=50"},
  });
}

TEST(TxnStatusRules, NeverGuessTheOutcomeWithoutALock) {
  const Operation decisive = status({.rolls_back_if_missing = true});
  check({
      {"committed", {write({.commit = 20})}, decisive, "commit=20"},
      {"rolled back", {Rollback{keys(), 10}}, decisive, "ok"},
      {"below the safe point", {safe_point(11)}, decisive, "BelowSafePoint"},
      {"the prewrite may still come", {}, status({}), "TxnNotFound"},
      {"the prewrite is too late", {write({.start = 5})}, decisive, "missing", "a: rollback=10 put=5"},
      {"for a pessimistic lock",
       {},
       status({.rolls_back_if_missing = true, .is_for_pessimistic_lock = true}),
       "ignored"},
  });
}

TEST(SecondaryLockRules, AMissingLockStaysMissing) {
  const Operation both = CheckSecondaryLocks{keys("ab"), 10};
  check({
      {"all are prewritten", {write({.keys = "ab", .async = 20})}, both, "locks=2"},
      {"one is missing", {write({.async = 20})}, both, "ok", "b: rollback=10"},
      {"one is pessimistic", {lock({}), write({.keys = "b", .async = 20})}, both, "ok", "a: rollback=10"},
      {"one is committed", {write({.keys = "b", .commit = 20})}, both, "commit=20"},
      {"one is rolled back", {Rollback{keys("b"), 10}}, both, "ok"},
      {"below the safe point", {safe_point(11)}, both, "BelowSafePoint"},
  });
}

TEST(HeartbeatRules, PushOnlyALockThatReadersMayPush) {
  const Operation beat = TxnHeartbeat{key(), 10, 80, 30};
  check({
      {"such a lock", {write({.min = 11})}, beat, "ttl=80", "a: put=10 min=30"},
      {"nothing decreases", {write({.min = 40})}, TxnHeartbeat{key(), 10, 1, 30}, "ttl=50", "a: put=10 min=40"},
      {"no min_commit_ts", {write({})}, beat, "ttl=80", "a: put=10"},
      {"an async commit", {write({.async = 20})}, beat, "ttl=80", "a: put=10 async=20"},
      {"another transaction's lock", {write({.start = 5})}, beat, "TxnNotFound"},
  });
}

TEST(ResolveLockRules, EndOnlyTheLocksOfTheListedTransactions) {
  const Operation resolve = ResolveLock{keys(), {{10, 20}, {7, 0}}};
  check({
      {"committed", {write({})}, resolve, "ok", "a: version=20"},
      {"rolled back", {write({.start = 7})}, resolve, "ok", "a: rollback=7"},
      {"committed without this key", {other_commit(5), lock({})}, resolve, "ok", "a: version=5"},
      {"versions stay in order", {other_commit(30), write({.for_update = 30})}, resolve, "ok", "a: version=31"},
      {"an earlier transaction", {write({.start = 9})}, resolve, "ok"},
      {"a later transaction", {write({.start = 11})}, resolve, "ok"},
      {"no lock", {}, resolve, "ok"},
  });
}

}  // namespace
}  // namespace quorate::ranges::mvcc::test
