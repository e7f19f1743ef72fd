#pragma once
// A minimal model of Percolator: each key has a lock and a list of all its writes. Nothing is ever removed.
//
// Replies are strings. An error is represented by its name.

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ranges/mvcc/reply.h"

namespace quorate::ranges::mvcc {

class TransactionModel {
 public:
  struct Write {
    Timestamp start_ts = 0;
    Lock::Kind kind = Lock::Kind::put;
    std::string value{};
    Timestamp min_commit_ts = 0;
    Timestamp for_update_ts = 0;
  };
  struct Key {
    std::optional<Write> lock{};
    std::map<Timestamp, Write> commits{};
    std::set<Timestamp> rollbacks{};

    [[nodiscard]] bool is_locked_by(Timestamp start_ts) const { return lock && lock->start_ts == start_ts; }
    [[nodiscard]] bool is_prewritten_by(Timestamp start_ts) const {
      return is_locked_by(start_ts) && lock->kind != Lock::Kind::pessimistic;
    }
    [[nodiscard]] Timestamp last_commit() const { return commits.empty() ? 0 : commits.rbegin()->first; }
    [[nodiscard]] Timestamp commit_of(Timestamp start_ts) const {
      const auto found = std::ranges::find(commits, start_ts, [](const auto& one) { return one.second.start_ts; });
      return found == commits.end() ? 0 : found->first;
    }
    [[nodiscard]] std::optional<std::string> value_at(Timestamp ts) const {
      std::optional<std::string> value;
      for (const auto& [commit_ts, write] : commits) {
        if (commit_ts <= ts && write.kind != Lock::Kind::lock) {
          value = write.kind == Lock::Kind::put ? std::optional(write.value) : std::nullopt;
        }
      }
      return value;
    }
    void end(Timestamp start_ts, Timestamp commit_ts) {
      if (commit_ts == 0) {
        rollbacks.insert(start_ts);
      } else if (is_prewritten_by(start_ts)) {
        commits[std::max(commit_ts, last_commit() + 1)] = *lock;
      }
      if (is_locked_by(start_ts)) {
        lock.reset();
      }
    }
  };

  std::map<std::string, Key> keys;
  Timestamp txn_safe_point = 0;  ///< of the range that gets the next write

  /// The row that a read finds; empty: none.
  [[nodiscard]] std::string row(const std::string& name, const Snapshot& snapshot, bool keys_only) {
    const Key& key = keys[name];
    std::optional<std::string> value = key.value_at(snapshot.ts);
    if (const auto& lock = key.lock; lock && lock->kind <= Lock::Kind::erase) {
      if (std::ranges::count(snapshot.committed, lock->start_ts) != 0) {
        value = lock->kind == Lock::Kind::put ? std::optional(lock->value) : std::nullopt;
      } else if (std::max(lock->start_ts, lock->min_commit_ts) <= snapshot.ts &&
                 std::ranges::count(snapshot.resolved, lock->start_ts) == 0) {
        return name + " locked by " + std::to_string(lock->start_ts) + ";";
      }
    }
    if (value) {
      return name + "=" + (keys_only ? "" : *value) + ";";
    }
    return "";
  }

  /// Its mutations all write, and have distinct keys.
  std::string run(const Prewrite& prewrite) {
    const Timestamp start_ts = prewrite.start_ts;
    std::vector<Mutation> fresh;
    Timestamp earlier_ts = 0;
    bool is_prewritten = false;
    bool is_blocked = false;
    for (const Mutation& mutation : prewrite.mutations) {
      const Key& key = at(mutation.key);
      earlier_ts = std::max(earlier_ts, key.commit_of(start_ts));
      is_prewritten = is_prewritten || key.is_prewritten_by(start_ts);
      if (key.commit_of(start_ts) == 0 && !key.is_prewritten_by(start_ts)) {
        const std::string error = check(prewrite, mutation, key);
        if (!error.empty() && error != "locked") {
          return error;
        }
        is_blocked = is_blocked || !error.empty();
        fresh.push_back(mutation);
      }
    }
    if (is_blocked || fresh.empty()) {
      if (is_blocked) {
        return "locked";
      }
      return done(is_prewritten ? 0 : earlier_ts);
    }
    const Timestamp commit_ts = is_prewritten ? 0 : prewrite.commit_ts;
    for (const Mutation& mutation : fresh) {
      Key& key = at(mutation.key);
      const auto kind =
          static_cast<Lock::Kind>(mutation.kind == Mutation::Kind::insert ? Mutation::Kind::put : mutation.kind);
      key.lock = {start_ts, kind, std::string(mutation.value.view()), prewrite.min_commit_ts};
      if (commit_ts != 0) {
        key.end(start_ts, commit_ts);
      }
    }
    return done(commit_ts);
  }

  /// Handles a single key, like the next two.
  std::string run(const Commit& commit) {
    Key& key = at(commit.keys.front());
    if (key.is_prewritten_by(commit.start_ts)) {
      if (commit.commit_ts < key.lock->min_commit_ts || commit.commit_ts <= key.last_commit()) {
        return "expired";
      }
      key.end(commit.start_ts, commit.commit_ts);
    }
    return key.commit_of(commit.start_ts) == 0 ? "no lock" : done(key.commit_of(commit.start_ts));
  }

  std::string run(const Rollback& rollback) {
    Key& key = at(rollback.keys.front());
    if (key.commit_of(rollback.start_ts) != 0) {
      return "committed";
    }
    key.end(rollback.start_ts, 0);
    return done(0);
  }

  std::string run(const PessimisticLock& request) {
    const Buffer& name = request.keys.front().key;
    Key& key = at(name);
    const Timestamp start_ts = request.start_ts;
    if (key.rollbacks.contains(start_ts) || start_ts < txn_safe_point) {
      return key.rollbacks.contains(start_ts) ? "conflict" : "too old";
    }
    if (key.lock && !key.is_locked_by(start_ts)) {
      return "locked";
    }
    if (!key.lock && (key.last_commit() > request.for_update_ts || key.commit_of(start_ts) != 0)) {
      return "conflict";
    }
    const std::optional<std::string> value = key.value_at(kLatest);
    if (!key.is_prewritten_by(start_ts) && (value || !request.only_if_exists)) {
      const Timestamp former_ts = key.lock ? key.lock->for_update_ts : 0;
      key.lock = {start_ts, Lock::Kind::pessimistic, "", 0, std::max(former_ts, request.for_update_ts)};
    }
    return done(0) + std::string(name.view()) + (value ? "=" + *value : " absent") + ";";
  }

  /// A lock is expired only at kLatest.
  std::string run(const CheckTxnStatus& check) {
    Key& key = at(check.primary);
    if (key.is_locked_by(check.start_ts) && check.current_ts != kLatest) {
      Timestamp& min = key.lock->min_commit_ts;
      min = min == 0 ? 0 : std::max(min, check.caller_start_ts + 1);
      return "alive";
    }
    if (key.commit_of(check.start_ts) == 0) {
      if (!key.is_locked_by(check.start_ts) && !key.rollbacks.contains(check.start_ts) &&
          !check.rolls_back_if_missing) {
        return "not found";
      }
      key.end(check.start_ts, 0);
    }
    return done(key.commit_of(check.start_ts));
  }

  std::string run(const ResolveLock& resolve) {
    for (const Buffer& name : resolve.keys) {
      for (const Outcome& outcome : resolve.outcomes) {
        if (at(name).is_locked_by(outcome.start_ts)) {
          at(name).end(outcome.start_ts, outcome.commit_ts);
        }
      }
    }
    return done(0);
  }

  std::string run(const PessimisticRollback& unlock) {
    for (const Buffer& name : unlock.keys) {
      Key& key = at(name);
      if (key.is_locked_by(unlock.start_ts) && !key.is_prewritten_by(unlock.start_ts) &&
          key.lock->for_update_ts <= unlock.for_update_ts) {
        key.lock.reset();
      }
    }
    return done(0);
  }

  std::string run(const EraseRange& erase) {
    std::erase_if(keys, [&](const auto& key) { return erase.from.view() <= key.first && key.first < erase.to.view(); });
    return done(0);
  }

  [[nodiscard]] static std::string done(Timestamp commit_ts) { return "done " + std::to_string(commit_ts) + ";"; }

 private:
  Key& at(const Buffer& name) { return keys[std::string(name.view())]; }

  [[nodiscard]] std::string check(const Prewrite& prewrite, const Mutation& mutation, const Key& key) const {
    const Timestamp start_ts = prewrite.start_ts;
    if (key.rollbacks.contains(start_ts) || start_ts < txn_safe_point) {
      return key.rollbacks.contains(start_ts) ? "conflict" : "too old";
    }
    if (!key.is_locked_by(start_ts) && (key.lock || key.last_commit() > start_ts)) {
      if (prewrite.for_update_ts != 0) {
        return "lost";
      }
      if (key.lock) {
        return "locked";
      }
      return "conflict";
    }
    return mutation.kind == Mutation::Kind::insert && key.value_at(kLatest) ? "exists" : "";
  }
};

}  // namespace quorate::ranges::mvcc
