#include "ranges/mvcc/operations.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::mvcc {
namespace {

/// Upper bound on the timestamps that a range stores. It ensures that adding to a timestamp cannot overflow.
constexpr Timestamp kEndOfTime = 1ULL << 63;
/// The maximum number of keys, locks, transactions or records in one operation, which is applied without yielding.
constexpr std::size_t kMaxItems = 65'536;
/// Limits the number of keys times the size of the primary key, because each lock stores a copy of the primary key.
constexpr std::size_t kMaxPrimaryBytes = 32U << 20;

/// Calls `use` with each key of keys_of().
template <class One>
void for_each_key(const One& one, const auto& use) {
  if constexpr (requires { one.mutations; }) {
    std::ranges::for_each(one.mutations, use, &Mutation::key);
  } else if constexpr (requires { one.keys.front().key; }) {
    std::ranges::for_each(one.keys, use, &KeyToLock::key);
  } else if constexpr (requires { one.keys; }) {
    std::ranges::for_each(one.keys, use);
  } else if constexpr (requires { one.key; }) {
    use(one.key);
  } else if constexpr (requires { one.primary; }) {
    use(one.primary);
  }
}

Status check_timestamp(std::string_view field, Timestamp ts, Timestamp min) {
  if (min <= ts && ts < kEndOfTime) {
    return {};
  }
  return fail(ErrorCode::invalid, std::string(field) + " is " + std::to_string(ts) + "; it must be from " +
                                      std::to_string(min) + " to " + std::to_string(kEndOfTime - 1));
}

/// A `commit_ts` of 0 is valid, and means that the transaction does not commit now.
Status check_commit_ts(Timestamp start_ts, Timestamp commit_ts) {
  return commit_ts == 0 ? Status() : check_timestamp("the commit timestamp", commit_ts, start_ts + 1);
}

/// Checks the fields that several operations share.
template <class One>
Status check_common(const One& one) {
  std::size_t keys = 0;
  std::size_t longest = 0;
  for_each_key(one, [&](const Buffer& key) {
    ++keys;
    longest = std::max(longest, key.size());
  });
  QUORATE_TRY(check_at_most("the request", keys, "keys", kMaxItems));
  QUORATE_TRY(check_at_most("a key", longest, "bytes", kMaxUserKeyBytes));
  if constexpr (requires { one.to; }) {  // one extra byte: a scan continues from the last key plus a zero byte
    QUORATE_TRY(check_at_most("a bound of the interval", std::max(one.from.size(), one.to.size()), "bytes",
                              kMaxUserKeyBytes + 1));
  }
  if constexpr (requires { one.primary; }) {
    QUORATE_TRY(check_at_most("the primary key", one.primary.size(), "bytes", kMaxUserKeyBytes));
    QUORATE_TRY(check_at_most("the request", keys * one.primary.size(), "bytes of primary keys in its locks",
                              kMaxPrimaryBytes));
  }
  if constexpr (requires { one.start_ts; }) {
    QUORATE_TRY(check_timestamp("the start timestamp", one.start_ts, 1));
  }
  if constexpr (requires { one.min_commit_ts; }) {
    QUORATE_TRY(check_timestamp("min_commit_ts", one.min_commit_ts, 0));
  }
  if constexpr (requires { one.safe_point; }) {
    QUORATE_TRY(check_timestamp("the safe point", one.safe_point, 0));
  }
  if constexpr (requires { one.snapshot; }) {
    QUORATE_TRY(
        check_at_most("the context", one.snapshot.resolved.size() + one.snapshot.committed.size(), "locks", kMaxItems));
  }
  return {};
}

Status check_own(const auto& /*other*/) { return {}; }

Status check_own(const Scan& scan) {
  return scan.is_paged && scan.is_backward ? fail(ErrorCode::invalid, "a paged scan cannot be reversed") : Status();
}

Status check_own(const ScanLocks& scan) {
  return check_at_most("the request", scan.transactions.size(), "transactions", kMaxItems);
}

Status check_own(const Prewrite& prewrite) {
  std::vector<ByteView> keys;
  for (const Mutation& mutation : prewrite.mutations) {
    if (mutation.kind > Mutation::Kind::check_absent || mutation.check > Mutation::Check::since_start ||
        mutation.assertion > Assertion::does_not_exist) {
      return fail(ErrorCode::invalid, "a mutation has an unknown operation, action or assertion");
    }
    if (prewrite.mutations.size() > 1) {
      keys.push_back(mutation.key.view());
    }
  }
  std::ranges::sort(keys);
  if (std::ranges::adjacent_find(keys) != keys.end()) {
    return fail(ErrorCode::invalid, "a prewrite has two mutations of one key");
  }
  QUORATE_TRY(check_at_most("the request", prewrite.secondaries.size(), "secondary keys", kMaxItems));
  for (const Buffer& key : prewrite.secondaries) {
    QUORATE_TRY(check_at_most("a secondary key", key.size(), "bytes", kMaxUserKeyBytes));
  }
  QUORATE_TRY(check_timestamp("for_update_ts", prewrite.for_update_ts, 0));
  QUORATE_TRY(check_timestamp("the timestamp of an async commit", prewrite.async_commit_ts, 0));
  return check_commit_ts(prewrite.start_ts, prewrite.commit_ts);
}

Status check_own(const Commit& commit) {
  return check_timestamp("the commit timestamp", commit.commit_ts, commit.start_ts + 1);
}

Status check_own(const CheckTxnStatus& check) {
  return check.caller_start_ts == kLatest ? Status() : check_timestamp("caller_start_ts", check.caller_start_ts, 0);
}

Status check_own(const ResolveLock& resolve) {
  for (const Outcome& outcome : resolve.outcomes) {
    QUORATE_TRY(check_timestamp("the start timestamp", outcome.start_ts, 1));
    QUORATE_TRY(check_commit_ts(outcome.start_ts, outcome.commit_ts));
  }
  return check_at_most("the request", resolve.outcomes.size(), "transactions", kMaxItems);
}

Status check_own(const PessimisticLock& lock) { return check_timestamp("for_update_ts", lock.for_update_ts, 1); }

Status check_own(const RaiseSafePoints& raise) {
  return check_timestamp("the transaction safe point", raise.txn_safe_point, 0);
}

Status check_own(const RemoveGarbage& removal) {
  return check_at_most("the request", removal.records.size(), "records", kMaxItems);
}

}  // namespace

Status check_at_most(std::string_view field, std::uint64_t value, std::string_view unit, std::size_t limit) {
  if (value <= limit) {
    return {};
  }
  return fail(ErrorCode::invalid, std::string(field) + " has " + std::to_string(value) + " " + std::string(unit) +
                                      "; the limit is " + std::to_string(limit));
}

bool is_read(const Operation& operation) {
  return std::holds_alternative<Get>(operation) || std::holds_alternative<Scan>(operation) ||
         std::holds_alternative<ScanLocks>(operation) || std::holds_alternative<FindGarbage>(operation);
}

std::vector<ByteView> keys_of(const Operation& operation) {
  std::vector<ByteView> keys;
  std::visit([&](const auto& one) { for_each_key(one, [&](const Buffer& key) { keys.push_back(key.view()); }); },
             operation);
  return keys;
}

std::size_t size_bytes_of(const Operation& operation) {
  std::size_t bytes = 0;
  const auto add = [&](const Buffer& buffer) { bytes += buffer.size(); };
  const auto add_all = [&](const auto& one) {
    for_each_key(one, add);
    if constexpr (requires { one.mutations; }) {
      std::ranges::for_each(one.mutations, add, &Mutation::value);
      std::ranges::for_each(one.secondaries, add);
    } else if constexpr (requires { one.records; }) {
      std::ranges::for_each(one.records, add);
    } else if constexpr (requires { one.outcomes; }) {
      bytes += one.outcomes.size() * sizeof(Outcome);
    } else if constexpr (requires { one.transactions; }) {
      bytes += one.transactions.size() * sizeof(Timestamp);
    } else if constexpr (requires { one.snapshot; }) {
      bytes += (one.snapshot.resolved.size() + one.snapshot.committed.size()) * sizeof(Timestamp);
    }
    if constexpr (requires { one.to; }) {
      bytes += one.from.size() + one.to.size();
    }
  };
  std::visit(add_all, operation);
  return bytes;
}

Status validate(const Operation& operation) {
  const auto check = [](const auto& one) -> Status {
    QUORATE_TRY(check_common(one));
    return check_own(one);
  };
  return std::visit(check, operation);
}

}  // namespace quorate::ranges::mvcc
