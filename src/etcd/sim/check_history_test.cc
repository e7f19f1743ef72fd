// Invalid histories that the checkers must reject. Each is a small change to a valid one.

#include "etcd/sim/check_history.h"

#include <gtest/gtest.h>

#include "etcd/sim/check_leases.h"

namespace quorate::sim {
namespace {

Instant at_ms(int ms) { return Instant(std::chrono::milliseconds(ms)); }

Operation operation(OperationKind kind, std::string key, int invoked_ms, int returned_ms, std::int64_t revision) {
  Operation op;
  op.client = 1;
  op.node = 1;
  op.kind = kind;
  op.outcome = OperationOutcome::ok;
  op.key = std::move(key);
  op.invoked = at_ms(invoked_ms);
  op.returned = at_ms(returned_ms);
  op.revision = revision;
  return op;
}

Operation put(std::string key, std::string value, int invoked_ms, int returned_ms, std::int64_t revision) {
  Operation op = operation(OperationKind::put, std::move(key), invoked_ms, returned_ms, revision);
  op.value = std::move(value);
  return op;
}

Operation range(std::string key, int invoked_ms, int returned_ms, std::int64_t revision, std::vector<KeyValue> kvs) {
  Operation op = operation(OperationKind::range, std::move(key), invoked_ms, returned_ms, revision);
  op.response.kvs = std::move(kvs);
  return op;
}

Change put_change(std::string key, std::string value, std::int64_t created, std::int64_t version,
                  std::int64_t lease = 0) {
  return Change{false, std::move(key), std::move(value), created, version, lease};
}

Change erase_change(std::string key) { return Change{true, std::move(key), "", 0, 0, 0}; }

/// x=a at 2, y=b at 3, x=c at 4, with a read between and a watch of everything.
History right_history() {
  History history;
  history.operations = {put("x", "a", 0, 10, 2), put("y", "b", 11, 20, 3),
                        range("x", 21, 30, 3, {KeyValue{"x", "a", 2, 2, 1, 0}}), put("x", "c", 31, 40, 4)};
  history.changelog[2] = {put_change("x", "a", 2, 1)};
  history.changelog[3] = {put_change("y", "b", 3, 1)};
  history.changelog[4] = {put_change("x", "c", 2, 2)};
  for (const auto& [revision, changes] : history.changelog) {
    history.applied_at[revision] = at_ms(static_cast<int>(revision) * 10);
  }
  WatchRecord watch;
  watch.key = "a";
  watch.end = "z";
  watch.from = 1;
  watch.alive_at_end = true;
  for (const auto& [revision, changes] : history.changelog) {
    watch.reported.push_back({revision, changes[0]});
  }
  history.watches.push_back(watch);
  history.ended = at_ms(60'000);
  return history;
}

void expect_rejected(const History& history, std::string_view because) {
  const std::string found = check_history(history);
  EXPECT_NE(found.find(because), std::string::npos) << "found: " << found;
}

TEST(CheckHistory, AcceptsARightHistory) { EXPECT_EQ(check_history(right_history()), ""); }

TEST(CheckHistory, RejectsAMissingAcknowledgedWrite) {
  History history = right_history();
  history.changelog.erase(4);
  history.watches.clear();
  expect_rejected(history, "there is no change at its revision");
}

TEST(CheckHistory, RejectsAnAcknowledgedWriteThatAnotherReplaced) {
  History history = right_history();
  history.changelog[3] = {put_change("y", "other", 3, 1)};
  expect_rejected(history, "is not the acknowledged one");
}

TEST(CheckHistory, RejectsAWriteThatNobodyRequested) {
  History history = right_history();
  history.changelog[5] = {put_change("x", "ghost", 2, 3)};
  expect_rejected(history, "no client requested");
}

TEST(CheckHistory, RejectsARefusedWriteThatHappened) {
  History history = right_history();
  history.operations.push_back(put("x", "refused", 41, 50, 0));
  history.operations.back().outcome = OperationOutcome::refused;
  history.changelog[5] = {put_change("x", "refused", 2, 3)};
  expect_rejected(history, "refused, but applied");
}

TEST(CheckHistory, RejectsAnUnknownWriteThatHappenedTwice) {
  History history = right_history();
  history.operations.push_back(put("z", "twice", 41, 50, 0));
  history.operations.back().outcome = OperationOutcome::unknown;
  history.changelog[5] = {put_change("z", "twice", 5, 1)};
  EXPECT_EQ(check_order(history), "");
  history.changelog[6] = {put_change("z", "twice", 5, 2)};
  expect_rejected(history, "applied twice");
}

TEST(CheckHistory, RejectsAnUnknownWriteThatHappenedBeforeItsRequest) {
  History history = right_history();
  history.operations[1].outcome = OperationOutcome::unknown;
  history.operations[1].invoked = at_ms(45);
  expect_rejected(history, "before it was requested");
}

TEST(CheckHistory, RejectsAReadOfAnOlderStateThanOneSeenBefore) {  // L-01, a deposed leader's response
  History history = right_history();
  history.operations[2] = range("x", 50, 60, 3, {KeyValue{"x", "a", 2, 2, 1, 0}});
  expect_rejected(history, "later revision had ended");
}

TEST(CheckHistory, RejectsAMemberThatShowsAnOlderStateThanBefore) {  // V-04, L-08
  History history = right_history();
  history.operations.push_back(range("x", 50, 60, 3, {KeyValue{"x", "a", 2, 2, 1, 0}}));
  history.operations.back().kind = OperationKind::serializable_range;
  expect_rejected(history, "member 1 went back");
  history.operations.back().node = 2;
  EXPECT_EQ(check_history(history), "") << "another member may be behind";
  history.shown_to_watchers.push_back({.node = 2, .client = 3, .at = at_ms(49), .revision = 4});
  expect_rejected(history, "member 2 went back");
  history.shown_to_watchers.back().at = at_ms(50);
  EXPECT_EQ(check_history(history), "") << "at the same time: their order is not known";
}

TEST(CheckHistory, RejectsAWriteOrderedBeforeOneThatHadReturned) {
  History history = right_history();
  history.operations[0].invoked = at_ms(25);
  history.operations[0].returned = at_ms(28);
  expect_rejected(history, "later revision had ended");
}

TEST(CheckHistory, RejectsAReadThatMissesAKey) {
  History history = right_history();
  history.operations[2].response.kvs.clear();
  expect_rejected(history, "not the state at its revision");
}

TEST(CheckHistory, RejectsAReadOfAnUncommittedValue) {
  History history = right_history();
  history.operations[2].response.kvs[0].value = "dirty";
  expect_rejected(history, "not the state at its revision");
}

TEST(CheckHistory, RejectsAWrongVersion) {
  History history = right_history();
  history.changelog[4][0].version = 3;
  history.watches.clear();
  expect_rejected(history, "wrong version");
}

TEST(CheckHistory, RejectsAFailedTxnWhoseCompareWasTrue) {
  History history = right_history();
  Operation txn = operation(OperationKind::compare_and_put, "x", 41, 50, 4);
  txn.argument = 4;
  txn.value = "never";
  txn.response.kvs = {KeyValue{"x", "c", 2, 4, 2, 0}};
  history.operations.push_back(txn);
  expect_rejected(history, "compare was true");
}

TEST(CheckHistory, RejectsAnAppliedTxnWhoseCompareWasFalse) {
  History history = right_history();
  Operation& txn = *std::ranges::find(history.operations, "c", &Operation::value);
  txn.kind = OperationKind::compare_and_put;
  txn.response.succeeded = true;
  txn.argument = 2;
  EXPECT_EQ(check_order(history), "");
  txn.argument = 1;
  expect_rejected(history, "compare was false");
}

TEST(CheckHistory, RejectsADeleteThatShowsWrongPreviousValues) {
  History history = right_history();
  Operation erase = operation(OperationKind::erase, "x", 41, 50, 5);
  erase.argument = 1;
  erase.response.deleted = 1;
  erase.response.kvs = {KeyValue{"x", "never", 2, 2, 1, 0}};
  history.operations.push_back(erase);
  history.changelog[5] = {erase_change("x")};
  history.watches.clear();
  expect_rejected(history, "is not the state at its revision");
}

TEST(CheckHistory, RejectsADeleteThatRemovedMoreThanItReported) {
  History history = right_history();
  Operation erase = operation(OperationKind::erase, "x", 41, 50, 5);
  erase.end = "z";
  erase.response.deleted = 1;
  history.operations.push_back(erase);
  history.changelog[5] = {erase_change("x"), erase_change("y")};
  history.watches.clear();
  expect_rejected(history, "is not the acknowledged one");
}

TEST(CheckHistory, RejectsAWatchWithAGap) {  // W-01
  History history = right_history();
  history.watches[0].reported.erase(history.watches[0].reported.begin() + 1);
  expect_rejected(history, "was the next");
}

TEST(CheckHistory, RejectsAWatchWithADuplicate) {  // W-06
  History history = right_history();
  history.watches[0].reported.insert(history.watches[0].reported.begin(), history.watches[0].reported[0]);
  history.watches[0].reported.pop_back();
  expect_rejected(history, "was the next");
}

TEST(CheckHistory, RejectsAMissingPreviousPairUnlessItWasCompacted) {
  History history = right_history();
  history.watches[0].prev_kv = true;
  expect_rejected(history, "wrong prev_kv");
  history.watches[0].reported[2].is_previous_compacted = true;
  EXPECT_EQ(check_history(history), "");
}

TEST(CheckHistory, RejectsAWatchOutOfOrder) {
  History history = right_history();
  std::swap(history.watches[0].reported[0], history.watches[0].reported[1]);
  expect_rejected(history, "was the next");
}

TEST(CheckHistory, RejectsAWatchThatStoppedSilently) {
  History history = right_history();
  history.watches[0].reported.pop_back();
  expect_rejected(history, "never got");
}

TEST(CheckHistory, RejectsProgressBeforeItsEvents) {  // W-04
  History history = right_history();
  history.watches[0].progress.emplace_back(1, 3);
  expect_rejected(history, "progress promised");
}

TEST(CheckHistory, RejectsHalfOfARevision) {  // W-07
  History history = right_history();
  history.operations[3].other = "y";
  history.operations[3].argument = 2;
  history.operations[3].kind = OperationKind::compare_and_put;
  history.operations[3].response.succeeded = true;
  history.changelog[4] = {put_change("x", "c", 2, 2), put_change("y", "c", 3, 2)};
  history.watches[0].alive_at_end = false;
  expect_rejected(history, "only a part of");
}

/// A lease of two seconds on x, granted at 0 and never renewed.
History lease_history() {
  History history;
  history.operations = {operation(OperationKind::lease_grant, "lease", 0, 10, 1), put("x", "a", 11, 20, 2)};
  history.operations[0].argument = 7;
  history.operations[1].argument = 7;
  history.changelog[2] = {put_change("x", "a", 2, 1, 7)};
  history.changelog[3] = {erase_change("x")};
  history.applied_at = {{2, at_ms(15)}, {3, at_ms(2500)}};
  history.ended = at_ms(60'000);
  return history;
}

TEST(CheckLeases, AcceptsAnExpiryInTime) { EXPECT_EQ(check_leases(lease_history(), 2), ""); }

TEST(CheckLeases, RejectsAnEarlyExpiry) {
  History history = lease_history();
  history.applied_at[3] = at_ms(900);
  EXPECT_NE(check_leases(history, 2).find("before the lease expired"), std::string::npos);
}

TEST(CheckLeases, RejectsAnExpiryOnePerCentTooEarly) {
  History history = lease_history();
  history.applied_at[3] = at_ms(950);
  EXPECT_NE(check_leases(history, 1).find("before the lease expired"), std::string::npos);
  history.applied_at[3] = at_ms(995);
  EXPECT_EQ(check_leases(history, 1), "") << "a node's clock may be a little fast";
}

TEST(CheckLeases, RejectsAKeepAliveOfALeaseThatHasEnded) {  // E-04
  History history = lease_history();
  Operation keep_alive = operation(OperationKind::lease_keep_alive, "lease", 2600, 2610, 3);
  keep_alive.argument = 7;
  keep_alive.response.ttl = 2;
  history.operations.push_back(keep_alive);
  EXPECT_NE(check_leases(history, 2).find("before the lease expired"), std::string::npos);
  history.operations.back().invoked = at_ms(2400);
  history.applied_at[3] = at_ms(4500);
  EXPECT_EQ(check_leases(history, 2), "");
}

TEST(CheckLeases, RejectsALeaseThatNeverEnds) {
  History history = lease_history();
  history.changelog.erase(3);
  EXPECT_NE(check_leases(history, 2).find("expired long ago"), std::string::npos);
}

TEST(CheckLeases, RejectsAKeepAliveAfterTheRevoke) {
  History history = lease_history();
  Operation revoke = operation(OperationKind::lease_revoke, "lease", 30, 40, 3);
  revoke.argument = 7;
  Operation keep_alive = operation(OperationKind::lease_keep_alive, "lease", 50, 60, 3);
  keep_alive.argument = 7;
  keep_alive.response.ttl = 2;
  history.operations.push_back(revoke);
  history.operations.push_back(keep_alive);
  EXPECT_NE(check_leases(history, 2).find("after its revoke"), std::string::npos);
}

TEST(CheckLeases, RejectsAKeyThatIsLeftAfterARevoke) {
  History history = lease_history();
  history.operations.push_back(put("y", "b", 21, 30, 3));
  history.operations.back().argument = 7;
  history.changelog[3] = {put_change("y", "b", 3, 1, 7)};
  history.changelog[4] = {erase_change("x")};
  history.applied_at[4] = at_ms(2500);
  EXPECT_NE(check_leases(history, 2).find("still existed when"), std::string::npos);
}

}  // namespace
}  // namespace quorate::sim
