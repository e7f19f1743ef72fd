// Which records a write loads and leaves behind, and when garbage collection removes them.

#include "ranges/mvcc/records.h"

#include <gtest/gtest.h>

#include "ranges/mvcc/rules_for_test.h"

namespace quorate::ranges::mvcc::test {
namespace {

constexpr std::size_t kLarge = kMaxInlineBytes + 1;

std::string list_records(const Store& store) {
  constexpr std::array kKinds{" head", " lock", " version", " outcome", " value"};
  std::string text;
  for (const auto& [name, record] : store.records) {
    text += kKinds.at(std::to_underlying(decode_record_key(name).value().kind));
  }
  return text.erase(0, 1);
}

RemoveGarbage find_garbage(const Store& store, Timestamp point) {
  RemoveGarbage step{point};
  for (const auto& [name, record] : store.records) {
    EXPECT_TRUE(classify_record(name, record.view(), step));
  }
  return step;
}

TEST(Records, StayUntilNoReadOrRetryCanNeedThem) {
  const Operation large = write({.start = 2, .commit = 5, .value_bytes = kLarge});
  const Operation erasure = write({.kind = Kind::erase, .commit = 20});
  const struct {
    const char* description;
    std::vector<Operation> history;
    Timestamp safe_point;
    std::string records;
    Timestamp next_garbage = 0;
  } rows[] = {
      {"a lock", {write({.value_bytes = kMaxInlineBytes})}, 99, "head lock"},
      {"a lock with a large value", {lock({}), write({.value_bytes = kLarge})}, 99, "head lock value"},
      {"an erasure has no value", {write({.kind = Kind::erase, .value_bytes = kLarge})}, 99, "head lock"},
      {"a released lock", {lock({}), PessimisticRollback{keys(), 10, 12}}, 0, ""},
      {"a rollback", {write({.value_bytes = kLarge}), Rollback{keys(), 10}}, 10, "head outcome", 11},
      {"an old rollback", {Rollback{keys(), 10}}, 11, ""},
      {"the first version", {large}, 0, "head value"},
      {"the current version", {large}, 99, "head value"},
      {"an earlier commit", {large, write({.commit = 20})}, 5, "head version outcome value", 6},
      {"a readable version", {large, write({.commit = 20})}, 19, "head version value", 20},
      {"an unreadable version", {large, write({.commit = 20})}, 20, "head"},
      {"an erasure", {other_commit(5), erasure}, 20, "head", 21},
      {"an old erasure", {other_commit(5), erasure}, 21, ""},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    Store store;
    store.prepare(row.history);
    EXPECT_EQ(store.gc_state.locks, row.records.contains("lock") ? 1U : 0U);
    const RemoveGarbage step = find_garbage(store, row.safe_point);
    EXPECT_EQ(store.gc_state.may_have_garbage_at(row.safe_point), !step.records.empty());
    std::uint64_t bytes = store.size_bytes - step.bytes;
    store.prepare({safe_point(row.safe_point), step});
    EXPECT_EQ(list_records(store), row.records);
    EXPECT_EQ(store.gc_state.oldest_garbage, row.next_garbage);
    for (const auto& [name, record] : store.records) {
      bytes -= name.size() + record.size();
    }
    EXPECT_EQ(bytes, 0U) << "the reported sizes add up";
  }
}

TEST(Records, AHeadThatIsWrittenAfterTheScanIsNotRemoved) {
  const Operation old = Rollback{keys(), 5};
  const Operation removal = RemoveGarbage{6, {Buffer::adopt(encode_key("a"))}};
  check({
      {"unchanged", {old}, removal, "ok", "a: nothing"},
      {"locked", {old, write({})}, removal, "ok"},
      {"committed", {old, write({.commit = 20})}, removal, "ok"},
      {"rolled back", {old, Rollback{keys(), 6}}, removal, "ok"},
      {"removed already", {old, removal}, removal, "ok"},
  });
}

TEST(Records, OnlyTheLastStepEndsAPass) {
  Store store;
  store.prepare({Rollback{keys(), 5}, safe_point(9), RemoveGarbage{.safe_point = 9, .next = key()}});
  EXPECT_TRUE(store.gc_state.may_have_garbage_at(9));
}

TEST(Records, MalformedOnesAreNeverGarbage) {
  const std::string head = encode_key("a");
  const auto name_of = [&](RecordKind kind) { return encode_record_key({head, kind, 5}); };
  const std::string version = encode_version({2, 3, {2, "vv"}});
  const struct {
    const char* description;
    std::string key;
    std::string record;
  } rows[] = {
      {"no key", "", encode_head({})},
      {"an unknown kind", name_of(RecordKind{5}), ""},
      {"a long suffix", name_of(RecordKind::lock) + "x", ""},
      {"an empty head", head, ""},
      {"an unknown lock", head, encode_head({.lock = Lock{.kind = Lock::Kind{4}}})},
      {"too many secondaries", head, encode_head({.lock = Lock()}) + encode_timestamp(kLatest)},
      {"an empty outcome", name_of(RecordKind::outcome), ""},
      {"a short version", name_of(RecordKind::version), version.substr(0, version.size() - 1)},
      {"a long version", name_of(RecordKind::version), version + "x"},
  };
  for (const auto& row : rows) {
    RemoveGarbage step{99};
    EXPECT_FALSE(classify_record(row.key, row.record, step) || !step.records.empty()) << row.description;
  }
}

TEST(Records, AWriteTouchesOnlyThoseThatItNeeds) {
  const Operation large = write({.start = 2, .commit = 5, .value_bytes = kLarge});
  const Operation later = Rollback{keys(), 11};
  const struct {
    const char* description;
    std::vector<Operation> history;
    Operation request;
    int lookups;
    std::size_t changes;
  } rows[] = {
      {"a new transaction", {large}, lock({}), 1, 2},
      {"one that may have ended", {later}, lock({}), 2, 2},
      {"one that has the lock", {later, lock({})}, write({}), 1, 1},
      {"its commit", {write({})}, Commit{keys(), 10, 20}, 1, 2},
      {"one that made the last commit", {later, write({.commit = 20})}, write({}), 1, 0},
      {"no transaction", {large}, ResolveLock{keys()}, 1, 0},
  };
  for (const auto& row : rows) {
    Store store;
    store.prepare(row.history);
    EXPECT_EQ(store.apply(row.request).changes.size(), row.changes) << row.description;
    EXPECT_EQ(store.lookups, row.lookups) << row.description;
  }
  const Operation four = Rollback{keys("abcd"), 10};
  const Workspace workspace(four, kUnlimitedCost);
  EXPECT_EQ(workspace.wanted_later(2).size(), 2U);
  EXPECT_EQ(workspace.wanted_later(9).size(), 3U);
}

TEST(Records, AWriteStopsAtItsBudget) {
  Store store;
  const Operation three = write({.keys = "abc", .value_bytes = 1000});
  Workspace writing(three, {.bytes = 10});
  store.load(writing);
  EXPECT_FALSE(writing.exceeds_budget());
  EXPECT_EQ(decide(three, writing, store.gc_state).changes.size(), 6U);
  EXPECT_TRUE(writing.exceeds_budget());

  store.apply(three);
  const Operation ending = Commit{keys("abc"), 10, 20};
  Workspace loading(ending, {.bytes = 1500});
  store.load(loading);
  EXPECT_EQ(store.lookups, 2);
  Workspace changing(ending, {.bytes = 3500});
  store.load(changing);
  EXPECT_EQ(describe(decide(ending, changing, store.gc_state).changes), "a: version=20");
  EXPECT_TRUE(Workspace(ending, {.bytes = 1500}).exceeds_budget(/*reply_bytes=*/2000));
}

// Replicas of all versions must agree on the result of such a command.
TEST(Records, AWriteWithoutABudgetMayLoad64MiBAndReplyWithAsMuch) {
  constexpr std::size_t kMiB = 1U << 20;
  const Buffer value = Buffer::adopt(std::string(kMiB, 'v'));
  Prewrite puts{.start_ts = 2, .commit_ts = 5};
  PessimisticLock reads{.start_ts = 10, .for_update_ts = 10, .returns_values = true};
  for (int i = 0; i < 64; ++i) {
    puts.mutations.push_back({.key = key(std::to_string(i)), .value = value});
    reads.keys.push_back({puts.mutations.back().key});
  }
  Store store;
  EXPECT_EQ(store.apply(puts).changes.size(), 128U) << "its changes do not count";
  const Operation request = reads;
  Workspace workspace(request, kUnlimitedCost);
  workspace.load(store.records.begin()->second);
  EXPECT_FALSE(workspace.exceeds_budget(64 * kMiB));
  EXPECT_TRUE(workspace.exceeds_budget(64 * kMiB + 1));
  store.load(workspace);
  EXPECT_TRUE(workspace.exceeds_budget());
}

TEST(GcBounds, NeverUnderstateLocks) {
  Store store;
  store.prepare(
      {write({}), write({.keys = "b", .start = 5}), write({.keys = "c", .start = 7}), Rollback{keys("c"), 7}});
  EXPECT_EQ(store.gc_state.locks, 2U);
  EXPECT_FALSE(store.gc_state.may_have_locks_below(5));
  EXPECT_TRUE(store.gc_state.may_have_locks_below(6));
  store.prepare({Rollback{keys(), 10}, Rollback{keys("b"), 5}});
  EXPECT_FALSE(store.gc_state.may_have_locks_below(99));
  EXPECT_EQ(store.gc_state.oldest_lock, 0U);
}

TEST(GcBounds, NarrowWhenTheSafePointRises) {
  const struct {
    const char* description;
    GcState before;
    GcState after;
  } rows[] = {
      {"it never falls", {30, 20}, {30, 20}},
      {"a repeated request", {10, 10, 0, 0, 0, 15, 15}, {10, 10, 0, 0, 0, 15, 15}},
      {"all locks were below it", {0, 0, 2, 5, 9}, {10, 10}},
      {"a lock may be at it", {0, 0, 2, 5, 10}, {10, 10, 2, 10, 10}},
      {"after unsafe recovery", {0, 0, 2, 5, kLatest}, {10, 10, 2, 5, kLatest}},
  };
  for (auto row : rows) {
    row.before.raise_safe_points(0, 10);
    EXPECT_EQ(row.before, row.after) << row.description;
  }
}

TEST(GcBounds, AMergeKeepsTheHigherSafePointsAndTheWiderBounds) {
  const GcState one{4, 3, 1, 5, 20, 7};
  const GcState other{2, 1, 2, 6, 9, 0};
  for (auto [target, source] : {std::pair(one, other), std::pair(other, one)}) {
    target.merge(source);
    EXPECT_EQ(target, (GcState{4, 3, 3, 5, 20, 7}));
  }
}

}  // namespace
}  // namespace quorate::ranges::mvcc::test
