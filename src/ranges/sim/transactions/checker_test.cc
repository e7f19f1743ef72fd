// Handwritten transaction histories: the checker accepts the legal ones, and names the rule that each other one breaks.

#include "ranges/sim/transactions/checker.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace quorate::ranges::simulated {
namespace {

/// The keys "a" and "b" have the value "old" since the timestamp 2.
class HandMadeTransactions : public ::testing::Test {
 protected:
  using Kind = mvcc::Mutation::Kind;

  HandMadeTransactions() { EXPECT_EQ(put(1, 2, {"a", "b"}, "old"), ""); }

  static std::string rule(const std::string& violation) { return violation.substr(0, violation.find(':')); }

  std::string commit(Timestamp start_ts, Timestamp commit_ts, std::vector<Write> writes) {
    checker.on_prepared(start_ts, std::move(writes), 0);
    return rule(checker.on_commit(start_ts, commit_ts));
  }
  std::string put(Timestamp start_ts, Timestamp commit_ts, const std::vector<std::string>& keys, const char* value) {
    std::vector<Write> writes;
    for (const std::string& key : keys) {
      writes.push_back({Kind::put, key, value, start_ts});
    }
    return commit(start_ts, commit_ts, std::move(writes));
  }
  /// A null `value`: the key is not found.
  std::string read(Timestamp ts, const char* key, const char* value) {
    const Seen seen = value == nullptr ? Seen{key} : Seen{key, true, value};
    return rule(checker.on_read(checker.now(), {ts}, seen));
  }
  std::string take(Timestamp first, Timestamp last) { return rule(checker.on_timestamps(checker.now(), first, last)); }

  TransactionChecker checker;
};

TEST_F(HandMadeTransactions, SnapshotsAndWriteSkewAreLegal) {
  EXPECT_EQ(read(10, "b", "old"), "");
  EXPECT_EQ(read(11, "a", "old"), "");
  EXPECT_EQ(put(10, 12, {"a"}, "new"), "");
  EXPECT_EQ(commit(11, 13, {{Kind::erase, "b", "", 11}}), "");
  EXPECT_EQ(read(1, "a", nullptr), "");
  EXPECT_EQ(read(11, "a", "old"), "");
  EXPECT_EQ(read(12, "a", "new"), "");
  EXPECT_EQ(read(12, "b", "old"), "");
  EXPECT_EQ(read(13, "b", nullptr), "");
}

TEST_F(HandMadeTransactions, LostUpdate) {
  EXPECT_EQ(put(10, 12, {"a"}, "first"), "");
  EXPECT_EQ(put(11, 13, {"a"}, "second"), "TX-3");
}

TEST_F(HandMadeTransactions, APessimisticLockMovesTheConflictsToItsTimestamp) {
  EXPECT_EQ(put(10, 12, {"a"}, "first"), "");
  EXPECT_EQ(commit(11, 15, {{Kind::lock, "a", "", 13}}), "");
  EXPECT_EQ(commit(9, 16, {{Kind::put, "a", "second", 14}}), "TX-3");
}

TEST_F(HandMadeTransactions, InsertOfAKeyThatExists) {
  EXPECT_EQ(commit(10, 11, {{Kind::insert, "c", "new", 10}}), "");
  EXPECT_EQ(commit(12, 13, {{Kind::insert, "a", "new", 12}}), "TX-3");
}

TEST_F(HandMadeTransactions, TornRead) {
  EXPECT_EQ(put(10, 11, {"a", "b"}, "new"), "");
  EXPECT_EQ(read(12, "a", "new"), "");
  EXPECT_EQ(read(12, "b", "old"), "TX-2");
  EXPECT_EQ(read(12, "b", nullptr), "TX-2");
  EXPECT_EQ(read(10, "b", "new"), "TX-2");
}

TEST_F(HandMadeTransactions, ACommitChangesWhatWasRead) {
  EXPECT_EQ(read(12, "c", nullptr), "");
  EXPECT_EQ(put(10, 12, {"c"}, "new"), "TX-2");
}

TEST_F(HandMadeTransactions, ReadOfAnAbortedWrite) {
  checker.on_prepared(10, {{Kind::put, "a", "aborted", 10}}, 0);
  EXPECT_EQ(checker.on_outcome({10, 0}), "");
  EXPECT_EQ(read(12, "a", "aborted"), "TX-2");
  EXPECT_EQ(read(mvcc::kLatest, "a", "aborted"), "TX-2");
}

TEST_F(HandMadeTransactions, TheLatestVersionIsOneBetweenRequestAndResponse) {
  const TransactionChecker::Before earlier = checker.now();
  EXPECT_EQ(put(10, 11, {"a"}, "new"), "");
  EXPECT_EQ(checker.on_read(earlier, {mvcc::kLatest}, {"a", true, "old"}), "");
  EXPECT_EQ(checker.on_read(earlier, {mvcc::kLatest}, {"a", true, "new"}), "");
  EXPECT_EQ(read(mvcc::kLatest, "a", "old"), "TX-2");
}

TEST_F(HandMadeTransactions, UntrueOutcomes) {
  EXPECT_EQ(checker.on_outcome({1, 2}), "");
  EXPECT_EQ(rule(checker.on_outcome({1, 0})), "TX-4");
  EXPECT_EQ(rule(checker.on_outcome({1, 3})), "TX-4");
  EXPECT_EQ(rule(checker.on_outcome({5, 6})), "TX-4");
  EXPECT_EQ(checker.on_outcome({10, 0}), "");
  EXPECT_EQ(put(10, 11, {"a"}, "late"), "TX-4");
}

TEST_F(HandMadeTransactions, TimestampsThatGoBackOrRepeat) {
  const TransactionChecker::Before earlier = checker.now();
  EXPECT_EQ(take(20, 22), "");
  EXPECT_EQ(take(19, 19), "TX-1");
  EXPECT_EQ(checker.on_timestamps(earlier, 10, 19), "");  // both were requested concurrently
  EXPECT_EQ(rule(checker.on_timestamps(earlier, 22, 23)), "TX-1");
}

TEST_F(HandMadeTransactions, ALaterTransactionMissesACommit) {
  EXPECT_EQ(put(10, 30, {"a"}, "new"), "");
  EXPECT_EQ(take(29, 29), "TX-1");
  EXPECT_EQ(take(30, 30), "");
}

TEST_F(HandMadeTransactions, TheSafePointPassesAServiceSafePointOrALock) {
  EXPECT_EQ(checker.on_service_safe_point("backup", 10), "");
  EXPECT_EQ(checker.on_safe_point(10), "");
  EXPECT_EQ(checker.on_read_refused(9), "");
  EXPECT_EQ(rule(checker.on_read_refused(10)), "TX-5");
  EXPECT_EQ(rule(checker.on_lock(checker.now(), 9)), "TX-5");
  EXPECT_EQ(rule(checker.on_safe_point(11)), "TX-5");
  checker.on_release("backup");
  EXPECT_EQ(checker.on_safe_point(12), "");
  EXPECT_EQ(rule(checker.on_service_safe_point("late", 11)), "TX-5");
}

TEST_F(HandMadeTransactions, ADestroyedKeyLosesAllVersionsAndItsNeighbourNone) {
  EXPECT_EQ(put(10, 11, {"aa"}, "new"), "");
  checker.on_destroyed("aa", "b");
  EXPECT_EQ(read(12, "aa", nullptr), "");
  EXPECT_EQ(read(12, "aa", "new"), "TX-7");
  EXPECT_EQ(read(12, "b", nullptr), "TX-2");
  EXPECT_EQ(checker.on_commit(10, 13), "");  // a late duplicate
  EXPECT_EQ(read(13, "aa", "new"), "");
}

TEST_F(HandMadeTransactions, OnlyAFalseAssertionFails) {
  EXPECT_EQ(checker.on_assertion_failed("a", mvcc::Assertion::does_not_exist), "");
  EXPECT_EQ(rule(checker.on_assertion_failed("a", mvcc::Assertion::exists)), "TX-3");
  EXPECT_EQ(commit(10, 11, {{Kind::put, "c", "new", 10, mvcc::Assertion::exists}}), "TX-3");
}

TEST_F(HandMadeTransactions, ADeadlockNeedsACycle) {
  const std::vector<mvcc::Wait> cycle{{10, 11, Buffer::copy_of("a")}, {11, 10, Buffer::copy_of("b")}};
  checker.on_lock_wanted(10, "a");
  checker.on_lock_wanted(11, "a");
  checker.on_lock_wanted(10, "b");
  EXPECT_EQ(rule(checker.on_deadlock(10, cycle)), "TX-6");
  checker.on_lock_wanted(11, "b");
  EXPECT_EQ(checker.on_deadlock(10, cycle), "");
  EXPECT_EQ(rule(checker.on_deadlock(10, {cycle.data(), 1})), "TX-6");
}

}  // namespace
}  // namespace quorate::ranges::simulated
