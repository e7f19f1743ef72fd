// The rules for taking locks. Each row has a history, a request, its reply and its changes.

#include <gtest/gtest.h>

#include "ranges/mvcc/rules_for_test.h"

namespace quorate::ranges::mvcc::test {
namespace {

TEST(PrewriteRules, ConflictWithLocksAndLaterCommits) {
  check({
      {"a put", {}, write({}), "ok", "a: put=10"},
      {"an erasure", {}, write({.kind = Kind::erase}), "ok", "a: erase=10"},
      {"only a lock", {}, write({.kind = Kind::lock}), "ok", "a: lock=10"},
      {"a commit at its start", {other_commit(10)}, write({}), "ok", "a: version=10 put=10"},
      {"a commit after its start", {other_commit(11)}, write({}), "WriteConflict"},
      {"a later erasure", {write({.start = 2, .kind = Kind::erase, .commit = 11})}, write({}), "WriteConflict"},
      {"all locks are reported", {write({.keys = "ab", .start = 5})}, write({.keys = "abc"}), "Locked Locked"},
      {"a pessimistic lock", {lock({.start = 5})}, write({.keys = "ab", .commit = 20}), "Locked"},
      {"a conflict hides locks",
       {other_commit(11), write({.keys = "b", .start = 5})},
       write({.keys = "ba"}),
       "WriteConflict"},
      {"an optimistic one has no lock to lose", {other_commit(11)}, write({.check = Check::locked}), "WriteConflict"},
      {"nor a lazy check", {other_commit(11)}, write({.check = Check::since_start}), "WriteConflict"},
  });
}

TEST(PrewriteRules, ATransactionThatHasEndedTakesNoLocks) {
  check({
      {"rolled back", {Rollback{keys(), 10}}, write({}), "WriteConflict rolled back"},
      {"before an older rollback", {Rollback{keys(), 10}, Rollback{keys(), 5}}, write({}), "WriteConflict rolled back"},
      {"another one is rolled back", {Rollback{keys(), 11}}, write({}), "ok", "a: put=10"},
      {"at the safe point", {RaiseSafePoints{10}}, write({}), "ok", "a: put=10"},
      {"below the safe point", {RaiseSafePoints{11}}, write({}), "BelowSafePoint"},
      {"a retry below the safe point", {write({}), RaiseSafePoints{11}}, write({}), "ok"},
      {"committed", {write({.commit = 20})}, write({}), "commit=20 min=20"},
      {"partly committed", {write({.commit = 20})}, write({.keys = "ab"}), "ok", "b: put=10"},
  });
}

TEST(PrewriteRules, APessimisticTransactionNeedsItsLockOrAnUntouchedKey) {
  const Operation locked = write({.check = Check::locked, .for_update = 12});
  const Operation unlocked = write({.for_update = 12});
  check({
      {"it has the lock", {other_commit(11), lock({})}, locked, "ok", "a: version=11 put=10 for_update=12"},
      {"it inherits from the lock",
       {lock({.for_update = 14, .min = 30})},
       locked,
       "ok",
       "a: put=10 for_update=14 min=30"},
      {"the expected lock", {lock({})}, write({.expected = 12}), "ok", "a: put=10 for_update=12"},
      {"not the expected lock", {lock({})}, write({.expected = 13}), "PessimisticLockNotFound"},
      {"lost, but untouched", {}, locked, "ok", "a: put=10 for_update=12"},
      {"lost to a lock", {lock({.start = 5})}, locked, "PessimisticLockNotFound"},
      {"lost to a commit", {other_commit(11)}, locked, "PessimisticLockNotFound"},
      {"a commit that it has seen", {other_commit(12)}, unlocked, "ok", "a: version=12 put=10 for_update=12"},
      {"a commit that it has not seen", {other_commit(13)}, unlocked, "WriteConflict"},
      {"a lazy check",
       {other_commit(11)},
       write({.check = Check::since_start, .for_update = 12}),
       "WriteConflict lazy"},
  });
}

TEST(PrewriteRules, CheckWhetherKeysExist) {
  const Operation present = other_commit(5);
  check({
      {"inserts a new key", {}, write({.kind = Kind::insert}), "ok", "a: put=10"},
      {"inserts an existing key", {present}, write({.kind = Kind::insert}), "AlreadyExists"},
      {"checks a new key", {}, write({.kind = Kind::check_absent}), "ok"},
      {"checks an existing key", {present}, write({.kind = Kind::check_absent}), "AlreadyExists"},
      {"a check keeps its lock", {lock({})}, write({.kind = Kind::check_absent}), "ok"},
      {"rightly asserts a key", {present}, write({.assertion = Assertion::exists}), "ok", "a: version=5 put=10"},
      {"wrongly asserts a key", {}, write({.assertion = Assertion::exists}), "AssertionFailed"},
      {"rightly asserts no key", {}, write({.assertion = Assertion::does_not_exist}), "ok", "a: put=10"},
      {"wrongly asserts no key", {present}, write({.assertion = Assertion::does_not_exist}), "AssertionFailed"},
  });
}

TEST(PrewriteRules, AOnePhaseCommitRespectsAllBoundsOfItsTimestamp) {
  const Operation at_20 = write({.commit = 20});
  check({
      {"the leader's choice", {}, at_20, "commit=20", "a: version=20"},
      {"min_commit_ts", {}, write({.min = 30, .commit = 20}), "commit=30", "a: version=30"},
      {"for_update_ts", {}, write({.for_update = 30, .commit = 20}), "commit=31", "a: version=31"},
      {"the lock's min_commit_ts", {lock({.min = 30})}, at_20, "commit=30", "a: version=30"},
      {"the lock's for_update_ts", {lock({.for_update = 30})}, at_20, "commit=31", "a: version=31"},
      {"at the client's limit", {}, write({.commit = 20, .max = 20}), "commit=20", "a: version=20"},
      {"above the client's limit", {}, write({.commit = 20, .max = 19}), "ok", "a: put=10"},
      {"an earlier attempt fell back", {write({})}, write({.keys = "ab", .commit = 20}), "ok", "b: put=10"},
      {"a retry", {at_20}, write({.commit = 30, .absent = "b"}), "commit=20"},
      {"a late retry", {at_20, write({.start = 21, .commit = 22})}, write({.commit = 30}), "commit=20"},
      {"async commit is ignored", {}, write({.commit = 20, .async = 30}), "commit=20", "a: version=20"},
      {"checked keys are unlocked",
       {lock({})},
       write({.keys = "", .commit = 20, .absent = "ab"}),
       "commit=20",
       "a: nothing"},
  });
}

TEST(PrewriteRules, AnAsyncCommitReportsWhatALockResolverWouldFind) {
  const Operation both = write({.keys = "ab", .async = 20});
  check({
      {"the primary lists the others",
       {},
       write({.keys = "ab", .async = 20, .secondaries = "bc"}),
       "min=20",
       "a: put=10 async=20 secondaries=2, b: put=10 async=20"},
      {"after its start", {}, write({.async = 5}), "min=11", "a: put=10 async=11"},
      {"above the client's limit", {}, write({.async = 20, .max = 19}), "ok", "a: put=10"},
      {"a retry", {write({.async = 15})}, write({.async = 20}), "min=15"},
      {"one key fell back", {write({.min = 11})}, both, "ok", "b: put=10 async=20"},
      {"one key is committed", {write({.commit = 30})}, both, "min=30", "b: put=10 async=20"},
      {"no locks", {}, write({.kind = Kind::check_absent, .async = 20}), "min=11"},
  });
}

TEST(PrewriteRules, ReportABoundedNumberOfLocks) {
  Prewrite many{.start_ts = 5};
  for (int i = 0; i < 257; ++i) {
    many.mutations.push_back({.key = key(std::to_string(i))});
  }
  Store store;
  store.apply(many);
  many.start_ts = 10;
  EXPECT_EQ(store.apply(many).reply.errors.size(), 256U);
}

TEST(PessimisticLockRules, ConflictWithLocksAndUnseenCommits) {
  check({
      {"a free key", {}, lock({}), "ok", "a: pessimistic=10 for_update=12"},
      {"a locked key", {lock({.start = 5})}, lock({}), "Locked"},
      {"a seen commit", {other_commit(12)}, lock({}), "ok", "a: version=12 pessimistic=10 for_update=12"},
      {"an unseen commit", {other_commit(13)}, lock({}), "WriteConflict retry"},
      {"after its own commit", {write({.commit = 11})}, lock({}), "WriteConflict retry"},
      {"after its own rollback", {Rollback{keys(), 10}}, lock({}), "WriteConflict rolled back"},
      {"after its own prewrite", {write({})}, lock({}), "ok"},
      {"below the safe point", {RaiseSafePoints{11}}, lock({}), "BelowSafePoint"},
      {"a late duplicate", {other_commit(13), lock({.for_update = 14})}, lock({}), "ok"},
      {"a retry raises the lock", {lock({})}, lock({.min = 30}), "ok", "a: pessimistic=10 for_update=12 min=30"},
      {"but never lowers it", {lock({.min = 30})}, lock({}), "ok", "a: pessimistic=10 for_update=12 min=30"},
  });
}

TEST(PessimisticLockRules, ReadTheKeyOnRequest) {
  const Operation present = other_commit(5);
  const Operation large = write({.start = 2, .commit = 5, .value_bytes = 2000});
  const char* const locked = "a: version=5 pessimistic=10 for_update=12";
  check({
      {"its value", {present}, lock({.returns_values = true}), "exists bytes=1", locked},
      {"a large value", {large, Rollback{keys(), 11}}, lock({.returns_values = true}), "exists bytes=2000", locked},
      {"its existence", {present}, lock({.checks_existence = true}), "exists", locked},
      {"must exist, and does", {present}, lock({.only_if_exists = true}), "exists", locked},
      {"must exist, and does not", {}, lock({.only_if_exists = true}), "absent"},
      {"must be absent, and is", {}, lock({.must_be_absent = true}), "ok", "a: pessimistic=10 for_update=12"},
      {"must be absent, and is not", {present}, lock({.must_be_absent = true}), "AlreadyExists"},
  });
}

TEST(PessimisticLockRules, ARollbackReleasesOnlyTheLockThatItMeans) {
  const Operation release = PessimisticRollback{keys(), 10, 12};
  check({
      {"that lock", {lock({})}, release, "ok", "a: nothing"},
      {"a later statement's lock", {lock({.for_update = 13})}, release, "ok"},
      {"another transaction's lock", {lock({.start = 5})}, release, "ok"},
      {"a prewritten key", {write({})}, release, "ok"},
  });
}

}  // namespace
}  // namespace quorate::ranges::mvcc::test
