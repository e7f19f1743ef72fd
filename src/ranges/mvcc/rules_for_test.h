#pragma once
// Runs the rules of this folder on records in a map, and describes replies and changes in words.
//
// The transaction under test starts at 10. Its primary key is "a", its value is "v", and its locks live for 50 ms.

#include <array>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc::test {

using Kind = Mutation::Kind;
using Check = Mutation::Check;

inline Buffer key(ByteView name = "a") { return Buffer::copy_of(name); }

/// One key for each letter.
inline std::vector<Buffer> keys(ByteView letters = "a") {
  std::vector<Buffer> all;
  for (const char letter : letters) {
    all.push_back(key({&letter, 1}));
  }
  return all;
}

struct PrewriteOptions {
  ByteView keys = "a";
  Timestamp start = 10;
  Kind kind = Kind::put;
  Assertion assertion = Assertion::none;
  Check check = Check::unlocked;
  Timestamp expected = 0;
  Timestamp for_update = 0;
  Timestamp min = 0;
  Timestamp commit = 0;
  Timestamp async = 0;
  Timestamp max = 0;
  ByteView secondaries{};
  ByteView absent{};  ///< further keys, with Kind::check_absent
  std::size_t value_bytes = 1;
};

inline Operation write(const PrewriteOptions& with) {
  Prewrite request{{},
                   key(),
                   with.start,
                   50,
                   0,
                   with.for_update,
                   with.min,
                   with.commit,
                   with.max,
                   with.async,
                   keys(with.secondaries)};
  for (const Buffer& one : keys(with.keys)) {
    request.mutations.push_back(
        {with.kind, one, Buffer::adopt(std::string(with.value_bytes, 'v')), with.assertion, with.check, with.expected});
  }
  for (const Buffer& one : keys(with.absent)) {
    request.mutations.push_back({Kind::check_absent, one});
  }
  return request;
}

struct LockOptions {
  Timestamp start = 10;
  Timestamp for_update = 12;
  Timestamp min = 0;
  bool must_be_absent = false;
  bool returns_values = false;
  bool checks_existence = false;
  bool only_if_exists = false;
};

inline Operation lock(const LockOptions& with) {
  return PessimisticLock{{{key(), with.must_be_absent}},
                         key(),
                         with.start,
                         with.for_update,
                         50,
                         with.min,
                         with.returns_values,
                         with.checks_existence,
                         with.only_if_exists};
}

/// Another transaction's commit of "a".
inline Operation other_commit(Timestamp commit_ts) { return write({.start = 2, .commit = commit_ts}); }
inline Operation safe_point(Timestamp ts) { return RaiseSafePoints{ts, ts}; }

inline std::string field(const char* name, std::uint64_t value) {
  return value == 0 ? "" : std::string(" ").append(name).append("=").append(std::to_string(value));
}

inline std::string describe(const Reply& reply) {
  constexpr std::array kErrors{"Locked",           "WriteConflict",   "AlreadyExists",  "AssertionFailed",
                               "CommitTsExpired",  "TxnNotFound",     "LockNotFound",   "PessimisticLockNotFound",
                               "AlreadyCommitted", "PrimaryMismatch", "BelowSafePoint", "Deadlock"};
  constexpr std::array kReasons{"", "", " retry", " rolled back", "", " lazy"};
  constexpr std::array kActions{"", " expired", " missing", " pushed", " unlocked", " ignored"};
  std::string text;
  for (const KeyError& error : reply.errors) {
    const auto* conflict = std::get_if<WriteConflict>(&error);
    text.append(" ").append(kErrors.at(error.index()));
    text.append(conflict != nullptr ? kReasons.at(std::to_underlying(conflict->reason)) : "");
  }
  text += field("commit", reply.commit_ts) + field("min", reply.min_commit_ts) + field("locks", reply.locks.size()) +
          field("ttl", reply.ttl_ms) + kActions.at(std::to_underlying(reply.action));
  for (const Row& row : reply.rows) {
    text += (row.exists ? " exists" : " absent") + field("bytes", row.value.size());
  }
  return text.empty() ? "ok" : text.substr(1);
}

inline std::string describe(const Head& head) {
  constexpr std::array kKinds{"put", "erase", "lock", "pessimistic"};
  const Lock held = head.lock.value_or(Lock());
  return field("version", head.present.commit_ts) + field(kKinds.at(std::to_underlying(held.kind)), held.start_ts) +
         field("for_update", held.for_update_ts) + field(held.is_async_commit ? "async" : "min", held.min_commit_ts) +
         field("secondaries", head.secondaries.size());
}

/// Lists each changed key with its current version, its lock and its new rollback record.
inline std::string describe(const std::vector<Change>& changes) {
  std::map<std::string, std::string> by_key;
  for (const Change& change : changes) {
    const RecordKey record = decode_record_key(change.key).value();
    std::string& text = by_key[decode_bound(record.encoded)];
    if (change.record && record.kind == RecordKind::head) {
      text += describe(decode_head(change.record->view()).value());
    } else if (change.record && record.kind == RecordKind::outcome && change.record->view() == encode_timestamp(0)) {
      text += field("rollback", record.ts);
    }
  }
  std::string all;
  for (const auto& [name, text] : by_key) {
    all.append(all.empty() ? "" : ", ").append(name).append(":").append(text.empty() ? " nothing" : text);
  }
  return all;
}

struct Store {
  void load(Workspace& workspace) {
    for (lookups = 0; !workspace.wanted().empty(); ++lookups) {
      const auto found = records.find(std::string(workspace.wanted()));
      workspace.load(found == records.end() ? std::nullopt : std::optional(found->second));
    }
  }
  Decision apply(const Operation& operation) {
    EXPECT_TRUE(validate(operation).has_value());
    Workspace workspace(operation, kUnlimitedCost);
    load(workspace);
    Decision decision = decide(operation, workspace, gc_state);
    for (const Change& change : decision.changes) {
      records.erase(change.key);
      size_bytes -= change.former_bytes;
      if (change.record) {
        records.emplace(change.key, *change.record);
        size_bytes += change.key.size() + change.record->size();
      }
    }
    return decision;
  }
  /// Applies writes that must succeed.
  void prepare(const std::vector<Operation>& history) {
    for (const Operation& operation : history) {
      EXPECT_TRUE(apply(operation).reply.errors.empty());
    }
  }

  std::map<std::string, Buffer> records;
  GcState gc_state;
  std::uint64_t size_bytes = 0;  ///< according to the changes
  int lookups = 0;               ///< of the last write
};

struct Rule {
  const char* description;
  std::vector<Operation> history;
  Operation request;
  const char* reply;
  const char* changes = "";
};

inline void check(std::initializer_list<Rule> rules) {
  for (const Rule& rule : rules) {
    SCOPED_TRACE(rule.description);
    Store store;
    store.prepare(rule.history);
    const Decision decision = store.apply(rule.request);
    EXPECT_EQ(describe(decision.reply), rule.reply);
    EXPECT_EQ(describe(decision.changes), rule.changes);
  }
}

}  // namespace quorate::ranges::mvcc::test
