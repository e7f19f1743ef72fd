#include "ranges/mvcc/visibility.h"

#include <gtest/gtest.h>

#include "ranges/mvcc/rules_for_test.h"

namespace quorate::ranges::mvcc::test {
namespace {

TEST(VisibilityRules, AReadSeesEarlierCommitsAndLocksThatMayBecomeOne) {
  using Sees = Visibility::Kind;
  const struct {
    const char* description;
    std::vector<Operation> history;
    Snapshot snapshot;
    Sees sees;
  } rows[] = {
      {"at the commit", {other_commit(5)}, {5}, Sees::version},
      {"before the first commit", {other_commit(5)}, {4}, Sees::nothing},
      {"before the second commit", {other_commit(5), write({.commit = 20})}, {19}, Sees::old_version},
      {"at an erasure", {other_commit(5), write({.kind = Kind::erase, .commit = 20})}, {20}, Sees::nothing},
      {"at a lock's start", {write({})}, {10}, Sees::lock},
      {"before a lock's start", {write({})}, {9}, Sees::nothing},
      {"at min_commit_ts", {write({.min = 20})}, {20}, Sees::lock},
      {"before min_commit_ts", {write({.min = 20})}, {19}, Sees::nothing},
      {"the lock of an erasure", {write({.kind = Kind::erase})}, {20}, Sees::lock},
      {"a lock that writes nothing", {write({.kind = Kind::lock})}, {20}, Sees::nothing},
      {"a pessimistic lock", {lock({})}, {20}, Sees::nothing},
      {"read committed", {write({})}, {.ts = 20, .ignores_locks = true}, Sees::nothing},
      {"a resolved lock", {write({})}, {.ts = 20, .resolved = {10}}, Sees::nothing},
      {"a committed put", {write({})}, {.ts = 20, .committed = {10}}, Sees::version},
      {"a committed erasure",
       {other_commit(5), write({.kind = Kind::erase})},
       {.ts = 20, .committed = {10}},
       Sees::nothing},
      {"a committed lock",
       {other_commit(5), write({.kind = Kind::lock})},
       {.ts = 20, .committed = {10}},
       Sees::version},
      {"the latest, at a primary lock", {write({})}, {kLatest}, Sees::nothing},
      {"the latest, at a secondary lock", {write({.keys = "b"})}, {kLatest}, Sees::lock},
      {"the latest, at an async commit", {write({.async = 20})}, {kLatest}, Sees::lock},
  };
  for (const auto& row : rows) {
    Store store;
    store.prepare(row.history);
    const auto& [encoded, head] = *store.records.begin();
    EXPECT_EQ(visibility_of(encoded, decode_head(head.view()).value(), row.snapshot).kind, row.sees) << row.description;
  }
}

}  // namespace
}  // namespace quorate::ranges::mvcc::test
